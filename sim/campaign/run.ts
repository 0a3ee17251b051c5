import { ring } from "../../shard/ring.ts";
import { type Cluster, clusterOf } from "../cluster.ts";
import type { Site } from "../fault.ts";
import { checkSharder } from "../invariants/sharders_agree.ts";
import type { Plan } from "./plan.ts";
import type { AnyProtocol, Bounds, Protocol, ProtocolWatcher } from "../protocol.ts";
import { SituationCounter } from "./situations.ts";
import { ViolationError, type ViolationKind } from "../violation.ts";

/** Options of {@link runPlan}. */
export interface RunOptions {
  /** Called before the first event, to attach watchers. */
  readonly prepare?: (cluster: Cluster) => void;
  /** Checks invariants and counts situations. Measurements turn it off. @default {true} */
  readonly checked?: boolean;
}

/** The result of a run. */
export interface Outcome {
  /** The violated invariant, if any. */
  readonly violation: {
    readonly invariant: string;
    readonly kind: ViolationKind;
    readonly detail: string;
  } | undefined;
  /** Number of events processed. */
  readonly step: number;
  /** Virtual time at the end of the run. */
  readonly atMs: number;
  /** Time from the end of the faults to convergence, or `undefined` if the run did not converge. */
  readonly recoveredMs: number | undefined;
  readonly traceHash: string;
  /** The number of occurrences of each situation. */
  readonly situations: ReadonlyMap<string, number>;
}

/** The period for which views must remain converged. */
const SETTLED_MS = 20_000;

/** Runs a plan of any protocol. */
export function runAnyPlan(protocol: AnyProtocol, plan: Plan): Outcome {
  return "run" in protocol ? protocol.run(plan) : runPlan(protocol, plan);
}

/** Runs a gossip plan to completion, deterministically. */
export function runPlan(protocol: Protocol, plan: Plan, options: RunOptions = {}): Outcome {
  const cluster = clusterOf({
    seed: plan.seed,
    strategy: protocol.strategy(plan.settings),
    algorithm: ring({ tokens: 8 }),
    latencyMs: plan.latencyMs,
    rejoinIntervalMs: plan.rejoinIntervalMs,
    maxWaitingPackets: plan.maxWaitingPackets,
    checksummed: protocol.checksummed,
  });
  const situations = new SituationCounter(cluster);
  const watchers: ProtocolWatcher[] = [];
  if (options.checked ?? true) {
    // Count situations before an invariant can throw.
    cluster.watch(situations);
    const { settings } = plan;
    watchers.push(...protocol.watch({ cluster, settings, situations }));
    for (const watcher of watchers) cluster.watch(watcher);
  }
  options.prepare?.(cluster);
  let recoveredMs: number | undefined;
  let violation: Outcome["violation"];
  try {
    runFaults(protocol, plan, { cluster, situations });
    recoveredMs = recover(plan, cluster, { bounds: protocol.bounds(plan.settings), watchers });
  } catch (error) {
    if (!(error instanceof ViolationError)) throw error;
    violation = { invariant: error.invariant, kind: error.kind, detail: error.message };
  }
  const { simulation } = cluster;
  return {
    violation,
    step: simulation.events,
    atMs: simulation.now / 1000,
    recoveredMs,
    traceHash: simulation.trace.digest,
    situations: situations.hits,
  };
}

function runFaults(
  protocol: Protocol,
  plan: Plan,
  { cluster, situations }: { readonly cluster: Cluster; readonly situations: SituationCounter },
): void {
  const { simulation } = cluster;
  const random = simulation.random("faults");
  const wanted = new Set<number>();
  let over = false;
  // All nodes start before the first fault.
  const bootEveryMs = Math.min(50, 5000 / plan.nodes);
  const width = String(plan.nodes - 1).length;
  for (let i = 0; i < plan.nodes; i++) {
    const { index } = cluster.slot({
      name: `n${String(i).padStart(width, "0")}`,
      clusterName: "sim",
    });
    wanted.add(index);
    if (plan.splitStart) cluster.slots[index]!.discoveryGroup = i < plan.nodes / 2 ? 1 : 2;
  }
  const later = (ms: number, run: () => void): void => {
    simulation.at(simulation.now + Math.round(ms * 1000), () => {
      if (!over) run();
    });
  };
  const boot: Site["boot"] = (index, start = {}) => {
    const running = cluster.running(index);
    if (running?.phase === "running") return;
    running?.crash();
    // Another process may have taken the address.
    const { address = "same" } = start;
    const place = address === "same" ? cluster.slots[index]!.address : address;
    const taken = address !== "new" && cluster.network.at(place) !== undefined;
    const process = cluster.start(index, taken ? { address: "new" } : start);
    process.start(cluster.discover(index).slice(0, 3));
    if (index % 5 !== 4) process.changeState("participant");
  };
  for (let i = 0; i < plan.nodes; i++) later(i * bootEveryMs, () => boot(i));
  if (plan.splitStart) {
    later(plan.quietAtMs / 3, () => {
      for (const slot of cluster.slots) slot.discoveryGroup = 0;
    });
  }
  const ends: (() => void)[] = [];
  const site: Site = { cluster, nodes: plan.nodes, random, boot, wanted, later };
  for (const action of plan.actions) {
    const fault = protocol.faults.find(({ name }) => name === action.fault);
    if (fault === undefined) {
      throw new RangeError(`Cannot run the plan as the fault ${action.fault} is unknown`);
    }
    later(action.atMs, () => {
      let end = fault.begin(site, action);
      for (const proc of cluster.alive()) if (proc.effectsUntilCrash > 0) situations.dying(proc);
      if (end === undefined) return;
      const once = (): void => {
        end?.();
        end = undefined;
      };
      ends.push(once);
      simulation.at(simulation.now + action.forMs * 1000, once);
    });
  }
  simulation.run(plan.quietAtMs * 1000);
  over = true;
  for (const end of ends) end();
  cluster.network.conditions.clear();
  for (const proc of cluster.alive()) proc.effectsUntilCrash = 0;
  over = false;
  for (const index of wanted) boot(index);
  over = true;
  for (const slot of cluster.slots) {
    if (!wanted.has(slot.index) && slot.process?.phase === "running") slot.process.crash();
  }
}

function recover(
  plan: Plan,
  cluster: Cluster,
  { bounds, watchers }: { readonly bounds: Bounds; readonly watchers: readonly ProtocolWatcher[] },
): number {
  const { simulation } = cluster;
  const quietAt = simulation.now;
  const names = new Set(cluster.slots.map(({ name }) => name)).size;
  const boundMs = bounds.recoveryMs({ ...plan, names });
  const end = quietAt + Math.ceil(boundMs * 1000);
  let recoveredAt = quietAt;
  for (;;) {
    if (!cluster.converged() && !simulation.run(end, () => cluster.converged())) {
      throw new ViolationError(
        "converges",
        `not within ${Math.ceil(boundMs)} ms after the faults: ${cluster.disagreement()}`,
        "liveness",
      );
    }
    recoveredAt = simulation.now;
    const settled = recoveredAt + SETTLED_MS * 1000;
    if (!simulation.run(settled, () => !cluster.converged())) break;
  }
  for (const proc of cluster.alive()) checkSharder(proc);
  const drained = (): boolean => {
    for (const { stats } of cluster.alive()) if (stats.queuedBroadcasts > 0) return false;
    return watchers.every((watcher) => watcher.unsettled?.() === undefined);
  };
  const drainUs = bounds.drainMs(names) * 1000;
  let lookAt = 0;
  const quiet = drained() || simulation.run(simulation.now + drainUs, () => {
    if (simulation.now < lookAt) return false;
    lookAt = simulation.now + 1_000_000;
    return drained();
  });
  for (const watcher of quiet ? [] : watchers) {
    const left = watcher.unsettled?.();
    if (left !== undefined) throw new ViolationError(left.invariant, left.detail, "liveness");
  }
  for (const proc of cluster.alive()) {
    if (!quiet && proc.stats.queuedBroadcasts > 0 && proc.peers.length > 1) {
      throw new ViolationError(
        "queues-drain",
        `${proc.name} still has ${proc.stats.queuedBroadcasts} queued broadcasts`,
        "liveness",
      );
    }
    if (proc.pendingOperations > 1) {
      throw new ViolationError(
        "operations-end",
        `${proc.name} waits for ${proc.pendingOperations} operations`,
        "liveness",
      );
    }
  }
  return (recoveredAt - quietAt) / 1000;
}
