/**
 * What happened on a member since its start, for metrics, event streams and tracers.
 *
 * @module
 */
import { Durations, roundBoundsMs } from "../../../kit/pure/durations.ts";
import type { HookArgument, MemberHooks } from "../hook_calls.ts";
import type { ClusterEvent } from "../monitoring/event_map.ts";

/** From 1 ms to an hour. */
const BOUNDS_MS = /* @__PURE__ */ roundBoundsMs(1, 3_600_000);
const HOOKS = ["partitionAssigned", "partitionUnassigned", "leaderElected"] as const;

/** The outcome of a forwarded request. */
export type ForwardOutcome = "answered" | "refused" | "unknown";

/** Publishes to `node:diagnostics_channel`, where the runtime has it. */
function publish(name: "event" | "hook" | "forward", message: object): void {
  const channel = globalThis.process?.getBuiltinModule?.("node:diagnostics_channel")
    .channel(`ck.cluster.${name}`);
  if (channel?.hasSubscribers) channel.publish(message);
}

function increment<K>(counts: Map<K, number>, key: K): void {
  counts.set(key, (counts.get(key) ?? 0) + 1);
}

/** The counts of one member. */
export class ClusterCounts {
  readonly #cluster: object;
  readonly startedMs: number = performance.now();
  readonly rebalances: Durations = new Durations(BOUNDS_MS);
  readonly hookDurations: Map<string, Durations> = new Map();
  readonly hookErrors: Map<string, number> = new Map();
  /** How often each member went down unexpectedly. */
  readonly downs: Map<string, number> = new Map();
  /** By route, then by status. */
  readonly requests: Map<string, Map<number, number>> = new Map();
  readonly forwarded: Record<ForwardOutcome, number> = { answered: 0, refused: 0, unknown: 0 };
  /** Listeners for all event types. */
  readonly listeners: Set<(event: ClusterEvent) => void> = new Set();
  moved: number = 0;
  lost: number = 0;
  leaderChanges: number = 0;
  streams: number = 0;
  /** When the view last changed, in wall time. */
  changedMs: number = 0;

  /** @param cluster Included in diagnostics messages. */
  constructor(cluster: object) {
    this.#cluster = cluster;
  }

  /** Counts an event. */
  add(event: ClusterEvent): void {
    const { type, detail } = event;
    if (type === "rebalanceComplete") {
      this.rebalances.add(detail.durationMs);
    } else if (type === "partitionChange") {
      const { leader, replicas } = detail.after;
      const had = detail.before.replicas.map(({ name }) => name);
      if (had.length > 0) this.moved += replicas.filter(({ name }) => !had.includes(name)).length;
      if (leader !== undefined && leader.name !== detail.before.leader?.name) this.leaderChanges++;
    } else if (type === "partitionLost") this.lost++;
    else if (type === "down" && !detail.planned) increment(this.downs, detail.member.name);
    else if (type === "leave") this.downs.delete(detail.member.name);
    for (const listener of this.listeners) listener(event);
    publish("event", { cluster: this.#cluster, type, detail });
  }

  /** Counts an API response. */
  addRequest(route: string, status: number): void {
    if (!this.requests.has(route)) this.requests.set(route, new Map());
    increment(this.requests.get(route)!, status);
  }

  /** Counts a call of `forward()`. */
  addForward(request: Request, outcome: ForwardOutcome, durationMs: number): void {
    this.forwarded[outcome]++;
    publish("forward", { cluster: this.#cluster, request, outcome, durationMs });
  }

  /** Counts a call of a hook that was passed to {@link timed}. */
  addHook(hook: string, durationMs: number, hasFailed: boolean): void {
    this.hookDurations.get(hook)!.add(durationMs);
    if (hasFailed) increment(this.hookErrors, hook);
  }

  /** The same hooks, with their times and failures counted. */
  timed(hooks: MemberHooks): MemberHooks {
    const given = HOOKS.filter((hook) => hooks[hook] !== undefined);
    return Object.fromEntries(given.map((hook) => [hook, this.#timed(hooks, hook)]));
  }

  #timed(hooks: MemberHooks, hook: typeof HOOKS[number]): (event: HookArgument) => unknown {
    this.hookDurations.set(hook, new Durations(BOUNDS_MS));
    this.hookErrors.set(hook, 0);
    return (event) => {
      const { cluster, partition, signal } = event;
      const startedMs = performance.now();
      const ended = (error?: unknown, hasFailed = false) => {
        const durationMs = performance.now() - startedMs;
        this.addHook(hook, durationMs, hasFailed);
        publish("hook", { cluster, hook, partition, durationMs, error });
      };
      const failed = (error: unknown) => ended(error, !signal.aborted);
      try {
        const result = Promise.resolve(hooks[hook]!(event as never));
        result.then(() => ended(), failed);
        return result;
      } catch (error) {
        failed(error);
        throw error;
      }
    };
  }
}
