/**
 * Manages membership automatically: promotes caught-up learners, removes dead members and spreads
 * voters across zones. It runs above the protocol, reading the leader's status and proposing
 * changes conditional on the configuration it saw.
 *
 * @module
 */
import { callGuarded } from "../kit/guard.ts";
import { type Clock, systemClock } from "../kit/clock.ts";
import { harmless, type LogFields, type Logger, logtape } from "../kit/logger.ts";
import type { MemberChange } from "./core/contract.ts";
import type { ClusterConfig, Index, NodeId } from "./core/entry.ts";
import type { RaftNode } from "./node/raft_node.ts";
import type { MemberProgress } from "./core/status.ts";
import { assertOptions } from "../kit/pure/arguments.ts";

/** Options of {@link Autopilot}. All times in milliseconds. */
export interface AutopilotOptions {
  /** The node to manage. Every member may run an autopilot; only the leader's acts. It ends when the node closes or halts. */
  readonly node: Pick<RaftNode, "status" | "changeMembership"> & Partial<Pick<RaftNode, "watch">>;
  /** The interval between checks. @default {1000} */
  readonly intervalMs?: number;
  /** The time a learner must stay healthy before promotion. @default {10000} */
  readonly stabilizationMs?: number;
  /** The maximum time since last contact for a healthy member. Keep it above the node's `heartbeatIntervalMs`. @default {1000} */
  readonly maxSilenceMs?: number;
  /** The maximum lag behind the commit index, in entries, of a caught-up member. @default {1000} */
  readonly maxTrailingEntries?: number;
  /** The time without contact after which a member is removed. @default {Infinity} */
  readonly deadAfterMs?: number;
  /** The minimum number of voters to keep when removing dead ones. @default {3} */
  readonly minVoters?: number;
  /**
   * Returns a member's zone, or `undefined` if it has none. Each zone gets one voter, and a healthy
   * learner replaces its zone's unhealthy voter. Without zones, every healthy learner is promoted.
   */
  readonly zoneOf?: (id: NodeId) => string | undefined;
  /** Returns whether a learner is eligible for promotion. By default, all are. */
  readonly mayVote?: (id: NodeId) => boolean;
  /** Called after each successful or failed change. */
  readonly onChange?: (changes: readonly MemberChange[], error: unknown) => void;
  /** Receives errors thrown by callbacks. @default {logtape()} */
  readonly logger?: Logger;
  /** Monotonic time. @default {systemClock()} */
  readonly clock?: Clock;
}

export type { Clock, LogFields, Logger };

/** A member's health as seen by the autopilot. */
export interface MemberHealth {
  /** Whether the member is responsive and caught up. */
  readonly healthy: boolean;
  /** The time at which `healthy` last changed. */
  readonly since: number;
  /** The time of the last contact. */
  readonly heardAt: number;
}

/** The input of {@link decide}. */
export interface AutopilotView {
  /** The leader. */
  readonly self: NodeId;
  /** The active configuration. */
  readonly config: ClusterConfig;
  /** The health of the other members. */
  readonly health: ReadonlyMap<NodeId, MemberHealth>;
  /** The current monotonic time, in milliseconds. */
  readonly now: number;
}

/** Rules of {@link decide}; see {@link AutopilotOptions}. */
export type AutopilotRules =
  & Required<Pick<AutopilotOptions, "stabilizationMs" | "deadAfterMs" | "minVoters">>
  & Pick<AutopilotOptions, "zoneOf" | "mayVote">;

/**
 * Chooses the next membership change. Promotions precede removals because they add fault tolerance.
 *
 * A dead voter is removed only if the live voters form a majority and at least `minVoters` voters
 * remain, so a minority partition never becomes a smaller group.
 *
 * @returns One atomic change; empty if none is needed or the configuration is joint.
 */
export function decide(view: AutopilotView, rules: AutopilotRules): readonly MemberChange[] {
  const { config, health, now } = view;
  if (config.votersOutgoing.length > 0) return [];
  const addresses = new Map(config.addresses);
  const zoneOf = rules.zoneOf ?? (() => undefined);
  const isHealthy = (id: NodeId) => id === view.self || health.get(id)?.healthy === true;
  const isDead = (id: NodeId) => {
    const known = health.get(id);
    return id !== view.self && known !== undefined && now - known.heardAt >= rules.deadAfterMs;
  };
  const promote = (id: NodeId): MemberChange => ({
    type: "addVoter",
    id,
    address: addresses.get(id) ?? "",
  });

  for (const learner of config.learners) {
    const known = health.get(learner);
    const stable = known?.healthy === true && now - known.since >= rules.stabilizationMs;
    if (!stable || rules.mayVote?.(learner) === false) continue;
    const zone = zoneOf(learner);
    const zoneVoter = zone === undefined
      ? undefined
      : config.voters.find((voter) => zoneOf(voter) === zone);
    if (zoneVoter === undefined) return [promote(learner)];
    if (!isHealthy(zoneVoter)) {
      return [promote(learner), {
        type: "addLearner",
        id: zoneVoter,
        address: addresses.get(zoneVoter) ?? "",
      }];
    }
  }

  for (const learner of config.learners) {
    if (isDead(learner)) return [{ type: "remove", id: learner }];
  }
  const alive = config.voters.filter((voter) => !isDead(voter));
  const dead = config.voters.filter(isDead);
  const hasQuorum = alive.length > config.voters.length / 2;
  if (dead.length > 0 && hasQuorum && config.voters.length - 1 >= rules.minVoters) {
    return [{ type: "remove", id: dead[0]! }];
  }
  return [];
}

/**
 * Manages a group's membership, until it or its node is closed.
 *
 * @example Usage
 * ```ts
 * import { Autopilot, decide } from "@ck/cluster/raft/autopilot";
 * import { assertEquals } from "@std/assert";
 *
 * // In a program: `await using autopilot = new Autopilot({ node, deadAfterMs: 300_000 });`. Its decision is a pure function:
 * const changes = decide({
 *   self: "a",
 *   now: 60_000,
 *   config: {
 *     voters: ["a", "b", "c"],
 *     votersOutgoing: [],
 *     learners: ["d"],
 *     learnersNext: [],
 *     autoLeave: false,
 *     addresses: [["a", "a:1"], ["b", "b:1"], ["c", "c:1"], ["d", "d:1"]],
 *   },
 *   health: new Map([["d", { healthy: true, since: 20_000, heardAt: 60_000 }]]),
 * }, { stabilizationMs: 10_000, deadAfterMs: Infinity, minVoters: 3 });
 * assertEquals(changes, [{ type: "addVoter", id: "d", address: "d:1" }]);
 * assertEquals(typeof Autopilot, "function");
 * ```
 */
export class Autopilot implements AsyncDisposable {
  readonly #options: AutopilotOptions;
  readonly #clock: Clock;
  readonly #health = new Map<NodeId, MemberHealth>();
  #term = 0;
  #cancel: () => void = () => {};
  #checking: Promise<void> = Promise.resolve();
  readonly #closed = new AbortController();

  /** Starts the periodic checks. */
  constructor(options: AutopilotOptions) {
    assertOptions("create an autopilot", options, [
      "node",
      "intervalMs",
      "stabilizationMs",
      "maxSilenceMs",
      "maxTrailingEntries",
      "deadAfterMs",
      "minVoters",
      "zoneOf",
      "mayVote",
      "onChange",
      "logger",
      "clock",
    ]);
    this.#options = options;
    this.#clock = options.clock ?? systemClock();
    this.#arm();
    void this.#closeWithNode();
  }

  /** The health of each member. Empty unless this node is the leader. */
  get health(): ReadonlyMap<NodeId, MemberHealth> {
    return this.#health;
  }

  /** Runs one check and applies any change. Called automatically. Rejects if a callback throws. */
  async look(): Promise<void> {
    const { node, maxTrailingEntries = 1_000, onChange } = this.#options;
    const status = node.status;
    if (status.role !== "leader") {
      this.#health.clear();
      return;
    }
    // Observations from an earlier term could mark a member dead too soon.
    if (status.term !== this.#term) {
      this.#health.clear();
      this.#term = status.term;
    }
    const now = this.#clock.now();
    const present = new Set<NodeId>();
    for (const peer of status.peers) {
      if (peer.isDeparting) continue;
      present.add(peer.id);
      this.#updateHealth(peer, status.commitIndex - maxTrailingEntries, now);
    }
    for (const id of this.#health.keys()) if (!present.has(id)) this.#health.delete(id);
    if (!status.configCommitted) return;
    const changes = decide({
      self: status.id,
      config: status.config,
      health: this.#health,
      now,
    }, {
      stabilizationMs: this.#options.stabilizationMs ?? 10_000,
      deadAfterMs: this.#options.deadAfterMs ?? Infinity,
      minVoters: this.#options.minVoters ?? 3,
      ...(this.#options.zoneOf && { zoneOf: this.#options.zoneOf }),
      ...(this.#options.mayVote && { mayVote: this.#options.mayVote }),
    });
    if (changes.length === 0) return;
    let failure: unknown;
    try {
      await node.changeMembership(changes, { expectedConfigIndex: status.configIndex });
    } catch (error) {
      failure = error; // the next check observes the outcome
    }
    callGuarded(() => onChange?.(changes, failure), (error) => this.#logError(error));
  }

  /** Stops the checks. A change in progress continues. Idempotent. */
  async close(): Promise<void> {
    this.#closed.abort();
    this.#cancel();
    await this.#checking;
  }

  /** The same as {@link Autopilot.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #closeWithNode(): Promise<void> {
    const changes = this.#options.node?.watch?.({ signal: this.#closed.signal });
    if (changes === undefined) return;
    for await (const _ of changes) continue;
    await this.close();
  }

  #arm(): void {
    if (this.#closed.signal.aborted) return;
    this.#cancel = this.#clock.setTimer(this.#options.intervalMs ?? 1_000, () => {
      // Keep running if `zoneOf` or `mayVote` throws.
      this.#checking = this.look().catch((error) => this.#logError(error)).then(() => this.#arm());
    });
  }

  #logError(error: unknown): void {
    harmless(this.#options.logger ?? logtape()).error("the autopilot's callback threw", { error });
  }

  #updateHealth({ id, silentMs, match }: MemberProgress, caughtUp: Index, now: number): void {
    // A new member appears active, and caught up if the log is short, so require one response.
    const healthy = match > 0 && match >= caughtUp &&
      silentMs <= (this.#options.maxSilenceMs ?? 1_000);
    const before = this.#health.get(id);
    this.#health.set(id, {
      healthy,
      since: before?.healthy === healthy ? before.since : now,
      // A new leader has no contact history, so start counting now.
      heardAt: before === undefined ? now : Math.max(before.heardAt, now - silentMs),
    });
  }
}
