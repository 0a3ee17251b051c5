// @ts-nocheck: test code
import { keyHash } from "../table/hash.ts";
import type { Limits } from "./leader/limits.ts";
import { Leader, type LeaderEffect, type LeaderInput } from "./leader/leader.ts";
import type { Append, Assignment, ReplicaResponse } from "./replication/messages.ts";
import type { Operation, Result } from "./operation.ts";
import { Replica } from "./replica/replica.ts";
import { Usage } from "./memory/usage.ts";

export const newReplica = (isComplete = true): Replica =>
  new Replica(isComplete, new Usage(), keyHash(""));

/** A leader whose messages the test delivers. */
export class TestLeader {
  readonly core: Leader<Result[]>;
  readonly limits: Limits;
  nowMs: number;
  readonly #appends = new Map<string, Append>();

  constructor(replica: Replica, changes: Partial<Assignment> = {}, nowMs = 0) {
    const assignment = {
      version: 1,
      epoch: 1,
      leader: "a",
      inSync: ["a", "b", "c"],
      lagging: [],
      down: [],
      minInSync: 2,
      ...changes,
    };
    this.limits = {
      refuseChange: () => undefined,
      refuseGrowth: () => undefined,
      allowsPendingHit: () => true,
      usage: new Usage(),
      hasDiskFailed: false,
    };
    this.nowMs = nowMs;
    this.core = new Leader({ replica, assignment, limits: this.limits, leaseMs: 1_000 }, nowMs);
  }

  /** Returns the effects other than appends and responses. */
  step(input: LeaderInput<Result[]>): LeaderEffect<Result[]>[] {
    const { nowMs } = this;
    return this.core.step(input, {
      monotonicMs: nowMs,
      wallMs: nowMs,
      expiryMs: nowMs,
      holdsLease: true,
    }).filter((effect) => {
      if (effect.type === "append") this.#appends.set(effect.to, effect);
      else if (effect.type === "respond") effect.caller.push(effect.result);
      else return true;
    });
  }

  /** The list receives the result. */
  request(operation: Operation, request?: Operation["request"]): Result[] {
    const caller: Result[] = [];
    this.step({
      type: "request",
      operation: { ...operation, request },
      caller,
      receivedMs: this.nowMs,
    });
    return caller;
  }

  /** Delivers the next append to a follower, and its response. */
  exchange(
    to: string,
    follower: { step(append: Append): ReplicaResponse | undefined },
  ): LeaderEffect<Result[]>[] {
    this.step({ type: "heartbeat" });
    const append = this.#appends.get(to);
    this.#appends.delete(to);
    return append ? this.step({ type: "response", append, response: follower.step(append) }) : [];
  }
}
