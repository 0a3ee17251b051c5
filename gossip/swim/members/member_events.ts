import type { StrategyEvent } from "../../strategy.ts";
import { LEFT, type Member } from "./member.ts";

/**
 * Produces the protocol-independent events about peers. For each generation, `join` comes first and
 * `expired` last, `down` and `up` alternate, and `leave` occurs at most once.
 */
export class MemberEventTracker {
  readonly #self: string;
  /** Dead and departed members that have not been reaped. */
  readonly #absent = new Map<string, "down" | "left">();
  #pending: MemberEvent[] = [];

  /** Emits no events about `self`. */
  constructor(self: string) {
    this.#self = self;
  }

  /** A record became a peer. */
  joined(member: Member): void {
    const absent = this.#absent.get(member.name);
    this.#absent.delete(member.name);
    // A node that returns after leaving counts as a new member even without a new generation.
    if (absent === "left") this.#emit("expired", member);
    this.#emit(absent === "down" ? "up" : "join", member);
  }

  /** A peer died or left. */
  departed(member: Member): void {
    const left = member.state === LEFT;
    if (member.name !== this.#self) this.#absent.set(member.name, left ? "left" : "down");
    this.#emit(left ? "leave" : "down", member);
  }

  /** A record was removed or replaced by a newer generation. */
  ended(member: Member): void {
    this.#absent.delete(member.name);
    this.#emit("expired", member);
  }

  /** Returns the pending events and clears them. */
  take(): readonly StrategyEvent[] {
    if (this.#pending.length === 0) return this.#pending;
    const pending = this.#pending;
    this.#pending = [];
    return pending;
  }

  #emit(type: MemberEvent["type"], { name: id, generation = 0 }: Member): void {
    if (id !== this.#self) this.#pending.push(Object.freeze({ type, id, generation }));
  }
}

interface MemberEvent extends StrategyEvent {
  readonly type: "join" | "leave" | "up" | "down" | "expired";
  readonly id: string;
  /** 0 if the node advertises none, like ckit nodes. */
  readonly generation: number;
}

/** Listener for membership changes. */
export interface MemberEvents {
  /** A dead, departed or unknown node became alive. */
  joined(member: Member): void;
  /** The metadata changed. */
  updated(member: Member): void;
  /** A peer died or left. */
  left(member: Member): void;
  /** A newer generation replaces the known one; `joined` follows. */
  evicted(member: Member): void;
}
