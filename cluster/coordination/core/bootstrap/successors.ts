/**
 * Decides what a member does when it learns that `recover()` has replaced its cluster.
 *
 * Joining the successor deletes the member's log and most of its replicas. It therefore joins only if
 * its cluster has not continued without the survivors, and stops otherwise. Log positions decide
 * that, since the clock of a machine that has just come back may be wrong.
 *
 * @module
 */
import { assert } from "../../../../kit/pure/assert.ts";
import { forkOf, generationTag } from "../generation.ts";
import type { MemberId } from "../state.ts";
import { type ClusterSummary, isAfter, type Position } from "./hello.ts";

/** This member's part in its own generation. */
export interface OwnGeneration {
  readonly member: MemberId;
  readonly position: Position;
  readonly commitIndex: number;
  readonly hasQuorum: boolean;
  /** When the last renewal that a controller answered was sent. */
  readonly lastContactMs: number;
}

/** A hello from a member of any generation. */
export interface Sighting {
  readonly own: OwnGeneration;
  readonly other: ClusterSummary;
  /** Whether a member of this generation has passed it on, because that member is stopping. */
  readonly isRelayed: boolean;
}

/** Options of {@link Successors}. */
export interface SuccessorsOptions {
  readonly cluster: string;
  /** With persistence, only `recover()` starts a generation. */
  readonly isDurable: boolean;
  /** Whether the operator has given up what this member accepted after the fork. */
  readonly mayRejoin: boolean;
}

/**
 * - `active`: The member knows no successor, or may still have a quorum.
 * - `retired`: It opens no session in its generation, so it accepts nothing more, and may join.
 * - `diverged`: It is retired, but has commits that the survivors lacked.
 * - `stopped`: It takes no further part. This state is final.
 */
type Phase = "active" | "retired" | "diverged" | "stopped";

/** The state machine of one member in one generation. */
export class Successors {
  readonly #options: SuccessorsOptions;
  #phase: Phase;
  #firstSeenMs = Infinity;

  constructor(options: SuccessorsOptions) {
    this.#options = options;
    this.#phase = options.mayRejoin ? "retired" : "active";
  }

  /** Whether the member may open or renew a session in its generation. */
  get isActive(): boolean {
    return this.#phase === "active";
  }

  /** Whether the member may leave its generation for another cluster. */
  mayJoin(cluster: string): boolean {
    return this.isActive ? !this.isSuccessor(cluster) : this.#phase === "retired";
  }

  /** Whether `recover()` has started that cluster after this one. */
  isSuccessor(id: string): boolean {
    const { cluster, isDurable } = this.#options;
    return isAfter(id, cluster) && (isDurable || forkOf(id) !== undefined);
  }

  /** Processes a hello. The effect `stop` occurs at most once. */
  step({ own, other, isRelayed }: Sighting, nowMs: number): readonly "stop"[] {
    if (!this.isSuccessor(other.id)) return [];
    if (this.isActive) {
      this.#firstSeenMs = Math.min(this.#firstSeenMs, nowMs);
      const hasDiverged = this.#hasDiverged(own, other);
      if (own.hasQuorum) {
        // A survivor still counts on its lost quorum for a moment. Only a later renewal proves one.
        const isRunning = hasDiverged || isRelayed || own.lastContactMs > this.#firstSeenMs;
        return isRunning ? this.#stop() : [];
      }
      this.#phase = hasDiverged ? "diverged" : "retired";
    }
    if (this.#phase !== "diverged" || other.awaited === null) return [];
    if (!other.awaited?.includes(own.member)) return this.#stop();
    // The successor has recovered no partition yet, and will continue from the newest replicas.
    this.#phase = "retired";
    return [];
  }

  #hasDiverged({ position, commitIndex }: OwnGeneration, other: ClusterSummary): boolean {
    const [baseVersion, lastTerm, lastIndex] = position;
    if (lastIndex === 0) return false;
    const fork = forkOf(other.id);
    // Without a fork, the only evidence is that a resumed cluster takes its versions from the clock.
    if (fork === undefined) return other.position[0] > 0 && baseVersion > other.position[0];
    // The commit index is not synced, but a cluster that resumes starts a new term.
    return fork.parentTag !== generationTag(this.#options.cluster) || lastTerm > fork.term ||
      commitIndex > fork.index;
  }

  #stop(): readonly "stop"[] {
    assert(
      this.isActive || this.#phase === "diverged",
      "a member stops once, and not after it retired",
    );
    this.#phase = "stopped";
    return ["stop"];
  }
}
