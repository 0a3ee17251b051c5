import type { PartitionId } from "../partition/mod.ts";
import { http2 } from "../transport/http2.ts";
import type { Transport } from "../transport/transport.ts";
import type { Cluster } from "./cluster.ts";
import { type Inside, insideOf, type Place } from "./coordination.ts";
import { Engine, type EngineOptions } from "./engine.ts";
import { carryByHooks, leadByHook } from "./hooks.ts";
import { profileOf, type ResolvedOptions } from "./options.ts";
import { carryByProvider } from "./provide/carry.ts";
import { warnAboutEnvironment } from "./start/environment_warnings.ts";
import { Keeping } from "./store/keeping.ts";
import { secured } from "./wire/secret.ts";
import { machineSurroundings } from "./surroundings.ts";

/** Options of {@link engineOf}. */
export interface EngineOfOptions {
  /** As they are now: `updateSelf()` changes them. */
  readonly options: () => ResolvedOptions;
  /** Where the others reach this member. */
  readonly addr: string;
  readonly place: Place | undefined;
  readonly transport: Transport | undefined;
  readonly seeds: readonly string[];
  readonly create: Awaited<ReturnType<Inside["load"]>>;
  readonly tell: EngineOptions["tell"];
}

/** What works in a member, once it starts. */
export function engineOf(
  cluster: Cluster,
  { options, addr, place, transport, seeds, create, tell }: EngineOfOptions,
): Engine {
  const { advertiseAddr: _, coordination, member: __, ...rest } = options();
  const { hooks, provide, secret, logger } = rest;
  if (place === undefined) warnAboutEnvironment(options(), seeds);
  const name = place?.name ?? rest.name ?? addr;
  const { clock, wallMs, random, defer } = place ?? machineSurroundings();
  const writer = `${name} ${Math.floor(random() * 2 ** 52).toString(36)}`;
  const keeping = new Keeping({
    clock,
    defer,
    logger,
    dir: place?.openJournal ?? insideOf(coordination)!.dir,
    forgets: provide === undefined ? hooks.partitionAssigned !== undefined : !provide.durable,
    announce: (profile) => engine.send({ type: "update", name, profile }),
  });
  const engine: Engine = new Engine({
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
      await carryByProvider(engine, { provider: provide, name, writer, partition, call });
      if (call.type === "assigned") await byHooks();
    },
    tell,
  });
  if (hooks.leaderElected !== undefined) {
    engine.leaderships.add(
      engine.soleCopies.awaited(leadByHook(cluster, { hooks, clock, logger })),
    );
  }
  return engine;
}
