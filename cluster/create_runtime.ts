import type { PartitionId } from "./coordination/placement/mod.ts";
import { saveAtOnce } from "./member/shutdown/final_backup.ts";
import { MemberFaults } from "./coordination/faults.ts";
import { isPod } from "../kit/environment.ts";
import { guardedClock, guardedDefer } from "../kit/faults.ts";
import type { KeepAlive } from "../kit/keep_alive.ts";
import { batchedDefer } from "../kit/scheduling/batched_defer.ts";
import { http2 } from "../transport/http2.ts";
import type { Transport } from "../transport/transport.ts";
import type { ClusterAdmin } from "./member/cluster_access.ts";
import { type Backend, backendOf, type SimulatedHost } from "./coordination/coordination.ts";
import { MemberRuntime } from "./member/member_runtime.ts";
import type { MemberRuntimeOptions } from "./member/runtime_options.ts";
import { leaderHookWork, runAssignmentHook } from "./member/hook_calls.ts";
import { serveOperators } from "./member/operator/serve.ts";
import { hasApplicationData, profileOf, type ResolvedOptions } from "./member/resolved_options.ts";
import { seenByLeader, serveSeen } from "./member/handoff/leader_view.ts";
import { applyProviderAssignment } from "./member/handoff/provider_transfer.ts";
import { SERVICES } from "./service_table.ts";
import { warnAboutEnvironment } from "./start/options/environment_warnings.ts";
import { onProcessExit } from "./start/process/process_exit.ts";
import { announceExit, serveExits } from "./coordination/exits.ts";
import { collectNearLimit } from "./store/memory/collector.ts";
import { Persistence } from "./store/server/persistence.ts";
import { memberTransport } from "./start/network/member_transport.ts";
import { systemEnvironment } from "./coordination/environment.ts";
import type { ApplicationThread } from "./coordination/member_context.ts";
import { reportTurn } from "../kit/scheduling/next_turn.ts";

/** Options of {@link createRuntime}. */
export interface CreateRuntimeOptions {
  /** Returns the current options, which `updateSelf()` changes. */
  readonly options: () => ResolvedOptions;
  /** The advertised address. */
  readonly addr: string;
  readonly simulatedHost: SimulatedHost | undefined;
  readonly transport: Transport | undefined;
  readonly keepAlive: KeepAlive;
  readonly seeds: readonly string[];
  readonly create: Awaited<ReturnType<Backend["load"]>>;
  readonly emit: MemberRuntimeOptions["emit"];
  readonly isMounted: boolean;
  readonly isClosing: () => boolean;
  readonly application: ApplicationThread | undefined;
}

/** Assembles the runtime of a member that is starting. */
export function createRuntime(
  cluster: ClusterAdmin,
  {
    options,
    addr,
    simulatedHost,
    transport,
    keepAlive,
    seeds,
    create,
    emit,
    isMounted,
    isClosing,
    application,
  }: CreateRuntimeOptions,
): MemberRuntime {
  const { advertiseAddr: _, coordination, member: __, ...rest } = options();
  const { hooks, provide, secret, logger } = rest;
  const ownsProcess = simulatedHost === undefined && application === undefined;
  if (ownsProcess) warnAboutEnvironment(options(), seeds);
  const name = simulatedHost?.name ?? rest.name ?? addr;
  const environment = simulatedHost ?? systemEnvironment(keepAlive);
  const { wallMs, random } = environment;
  const faults = new MemberFaults({
    clock: environment.clock,
    logger,
    name: () => runtime.name,
    stop: (error) => runtime.driver.halt(error),
    raise: (key, text) => runtime.monitor.raise(key, text),
    observe: simulatedHost?.onFault,
  });
  const { fail, tolerate } = faults;
  const clock = guardedClock(environment.clock, fail);
  // Shared by the disk and the network, so that the writes of one turn are synced and sent together.
  const deferBatched = batchedDefer(environment.defer, fail);
  const writer = `${name} ${Math.floor(random() * 2 ** 52).toString(36)}`;
  const persistence: Persistence = new Persistence({
    clock,
    defer: deferBatched,
    logger,
    fail,
    dir: simulatedHost?.openDisk ?? backendOf(coordination)!.dir,
    hasVolatileData: provide === undefined
      ? hooks.partitionAssigned !== undefined
      : !provide.durable,
    announce: (profile) => runtime.propose({ type: "update", name: runtime.name, profile }),
    reportAside: (folders, forMs) =>
      runtime.monitor.raise(
        "aside",
        `${runtime.name} has set aside files that may hold writes which the cluster lacks, in ${folders}: see "Files that were set aside" in the runbook`,
        forMs,
      ),
    judge: () => runtime.data,
    reportSpace: (forMs) => {
      const problem = persistence.spaceProblem(runtime.name);
      if (problem !== undefined) runtime.monitor.raise("space", problem, forMs);
    },
  });
  const hasAppData = hasApplicationData(rest);
  const streams = memberTransport(
    (simulatedHost?.transport ?? transport)!,
    options(),
    clock,
    (from) => runtime.strategy.dialledByOldPeer?.(from),
  );
  const establishedMs = clock.now() + rest.probationMs;
  const runtime: MemberRuntime = new MemberRuntime({
    options: options(),
    clock,
    wallMs,
    random,
    defer: deferBatched,
    faults,
    addr,
    seeds: simulatedHost?.seeds ?? seeds,
    checksAddress: simulatedHost === undefined || simulatedHost.checksAddress === true,
    writer,
    application,
    services: SERVICES,
    partition: (key) => cluster.partition(key),
    clients: {
      clusterName: rest.clusterName,
      hasSecret: secret !== undefined || simulatedHost?.trustsClients === true,
      isClosing,
      isLoading: (): boolean => runtime.backupFile?.isLoading === true,
    },
    persistence,
    unencryptedConnections: () => streams.unencryptedConnections,
    strategy: (calls) =>
      create({
        ...calls,
        ...rest,
        clock,
        wallMs,
        random,
        defer: guardedDefer(environment.defer, fail),
        fail,
        tolerate,
        name,
        isUnnamed: rest.name === undefined && name === addr,
        isPod: simulatedHost === undefined && isPod(),
        hasOwnPort: !isMounted,
        transport: streams,
        hasSlowHops: ownsProcess && isMounted && "Deno" in globalThis,
        ...(simulatedHost === undefined && {
          newTransport: () =>
            memberTransport(http2(rest.tls && { tls: rest.tls }), options(), clock),
        }),
        profile: () => ({
          ...profileOf(options(), addr, false),
          ...persistence.profile,
          ...(clock.now() < establishedMs && { onProbation: true }),
        }),
        seeds: simulatedHost?.seeds ?? seeds,
      }),
    applyAssignment: async (partition, call) => {
      const runHook = () => runAssignmentHook(cluster, hooks, partition as PartitionId, call);
      if (hasAppData && call.from.length > 0) await seenByLeader(runtime, partition, call.signal);
      if (provide === undefined) return await runHook();
      if (call.type === "unassigned") await runHook(); // before the provider deletes the data
      const { name } = runtime;
      await applyProviderAssignment(runtime, { provider: provide, name, writer, partition, call });
      if (call.type === "assigned") await runHook();
    },
    emit,
  });
  if (hooks.leaderElected !== undefined) {
    runtime.leaderships.add(
      runtime.soleReplicas.tracked(leaderHookWork(cluster, { hooks, clock, logger })),
      "application",
    );
  }
  serveOperators(cluster, runtime);
  serveExits(runtime);
  serveSeen(runtime);
  if (simulatedHost === undefined) runtime.strategy.turns?.turnListeners.add(reportTurn);
  if (simulatedHost === undefined) runtime.calls.onStop(collectNearLimit(clock));
  if (ownsProcess) {
    runtime.calls.onStop(onProcessExit((isCertain) => {
      saveAtOnce(runtime);
      if (isCertain) runtime.calls.stop();
      announceExit(runtime);
    }, () => runtime.backupFile?.revokeExit()));
  }
  return runtime;
}
