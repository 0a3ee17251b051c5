import type { PartitionId } from "../coordination/placement/mod.ts";
import { http2 } from "../transport/http2.ts";
import type { Transport } from "../transport/transport.ts";
import type { Cluster } from "./cluster.ts";
import { type Backend, backendOf, type SimulatedHost } from "../coordination/coordination.ts";
import { MemberRuntime, type MemberRuntimeOptions } from "./member_runtime.ts";
import { carryByHooks, leadByHook } from "./hooks.ts";
import { profileOf, type ResolvedOptions } from "./options.ts";
import { carryByProvider } from "./handoff/provider_transfer.ts";
import { warnAboutEnvironment } from "./start/environment_warnings.ts";
import { Persistence } from "../store/persistence.ts";
import { secured } from "../transport/rpc/secret.ts";
import { systemEnvironment } from "../coordination/environment.ts";

/** Options of {@link createRuntime}. */
export interface CreateRuntimeOptions {
  /** As they are now: `updateSelf()` changes them. */
  readonly options: () => ResolvedOptions;
  /** Where the others reach this member. */
  readonly addr: string;
  readonly place: SimulatedHost | undefined;
  readonly transport: Transport | undefined;
  readonly seeds: readonly string[];
  readonly create: Awaited<ReturnType<Backend["load"]>>;
  readonly tell: MemberRuntimeOptions["tell"];
}

/** What works in a member, once it starts. */
export function createRuntime(
  cluster: Cluster,
  { options, addr, place, transport, seeds, create, tell }: CreateRuntimeOptions,
): MemberRuntime {
  const { advertiseAddr: _, coordination, member: __, ...rest } = options();
  const { hooks, provide, secret, logger } = rest;
  if (place === undefined) warnAboutEnvironment(options(), seeds);
  const name = place?.name ?? rest.name ?? addr;
  const { clock, wallMs, random, defer } = place ?? systemEnvironment();
  const writer = `${name} ${Math.floor(random() * 2 ** 52).toString(36)}`;
  const keeping = new Persistence({
    clock,
    defer,
    logger,
    dir: place?.openDisk ?? backendOf(coordination)!.dir,
    forgets: provide === undefined ? hooks.partitionAssigned !== undefined : !provide.durable,
    announce: (profile) => runtime.propose({ type: "update", name, profile }),
  });
  const runtime: MemberRuntime = new MemberRuntime({
    options: options(),
    name,
    clock,
    wallMs,
    random,
    defer,
    writer,
    keeping,
    strategy: (calls) =>
      create({
        ...calls,
        ...rest,
        clock,
        wallMs,
        random,
        defer,
        name,
        transport: secured((place?.transport ?? transport)!, {
          secret,
          refused: (from) => logger.warn("refused a stream without the cluster's secret", { from }),
        }),
        ...(place === undefined && {
          newTransport: () =>
            secured(http2(rest.tls && { tls: rest.tls }), { secret, refused: () => {} }),
        }),
        profile: () => ({ ...profileOf(options(), addr, false), ...keeping.profile }),
        seeds: place?.seeds ?? seeds,
      }),
    carry: async (partition, call) => {
      const byHooks = () => carryByHooks(cluster, hooks, partition as PartitionId, call);
      if (provide === undefined) return await byHooks();
      if (call.type === "unassigned") await byHooks(); // as long as the data is there
      await carryByProvider(runtime, { provider: provide, name, writer, partition, call });
      if (call.type === "assigned") await byHooks();
    },
    tell,
  });
  if (hooks.leaderElected !== undefined) {
    runtime.leaderships.add(
      runtime.soleReplicas.awaited(leadByHook(cluster, { hooks, clock, logger })),
    );
  }
  return runtime;
}
