import type { StrategyEvent } from "../../strategy.ts";
import { LEFT, type Member } from "./member.ts";

/**
 * Tells of other nodes in the words that all protocols share. For each life of a name `join` comes first and `expired` last; `down` and
 * `up` alternate; `leave` comes once.
 */
export class MemberEventTracker {
  readonly #self: string;
  /** Records that are no peers, until they are collected. */
  readonly #absent = new Map<string, "down" | "left">();
  #told: LifeEvent[] = [];

  /** Tells of everybody but the own name. */
  constructor(self: string) {
    this.#self = self;
  }

  /** A record became a peer. */
  joined(member: Member): void {
    const absent = this.#absent.get(member.name);
    this.#absent.delete(member.name);
    // Who comes back after a goodbye, without a generation that would tell its lives apart, lives anew.
    if (absent === "left") this.#tell("expired", member);
    this.#tell(absent === "down" ? "up" : "join", member);
  }

  /** A peer died or left. */
  parted(member: Member): void {
    const left = member.state === LEFT;
    if (member.name !== this.#self) this.#absent.set(member.name, left ? "left" : "down");
    this.#tell(left ? "leave" : "down", member);
  }

  /** A record is removed, or a newer life takes it over. */
  ended(member: Member): void {
    this.#absent.delete(member.name);
    this.#tell("expired", member);
  }

  /** What happened since the last time. */
  take(): readonly StrategyEvent[] {
    if (this.#told.length === 0) return this.#told;
    const told = this.#told;
    this.#told = [];
    return told;
  }

  #tell(type: LifeEvent["type"], { name: id, generation = 0 }: Member): void {
    if (id !== this.#self) this.#told.push(Object.freeze({ type, id, generation }));
  }
}

interface LifeEvent extends StrategyEvent {
  readonly type: "join" | "leave" | "up" | "down" | "expired";
  readonly id: string;
  /** 0: the node tells none, as ckit's do not. */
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
