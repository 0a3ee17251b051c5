/**
 * Counts what objects have sent to sockets, until the sockets' gateways have it.
 *
 * @module
 */
import { MIB } from "../limits.ts";
import type { Link } from "../wire/link.ts";

/** An object with this much unsent starts no handler of a socket. */
export const PAUSE_BYTES: number = 16 * MIB;
/** While all objects of a member have this much, neither does one that has more than a little. */
const MEMBER_PAUSE_BYTES = 64 * MIB;
const LITTLE_BYTES = MIB / 4;
/** Beyond these, an object's sockets are closed, well before a link is ended at 512 MiB. */
const MAX_BYTES = 256 * MIB;
const MEMBER_MAX_BYTES = 384 * MIB;
/** A gateway is asked to confirm after this much, or else at the next tick. */
const BATCH_BYTES = 256 * 1024;

/** The counter of all objects of a member. */
export interface MemberUnsent {
  unsentBytes: number;
}

/** The bytes of one object that await a commit, or are on their way to a gateway. */
export class Unsent {
  #bytes = 0;
  readonly #member: MemberUnsent;
  readonly #onRoom: () => void;

  /** @param onRoom Called when {@link isHigh} has ended by a change of this object's own bytes. */
  constructor(member: MemberUnsent, onRoom: () => void) {
    this.#member = member;
    this.#onRoom = onRoom;
  }

  get isHigh(): boolean {
    return this.#exceeds(PAUSE_BYTES, MEMBER_PAUSE_BYTES, LITTLE_BYTES);
  }

  get isExcessive(): boolean {
    return this.#exceeds(MAX_BYTES, MEMBER_MAX_BYTES, 4 * LITTLE_BYTES);
  }

  add(bytes: number): void {
    this.#bytes += bytes;
    this.#member.unsentBytes += bytes;
  }

  release(bytes: number): void {
    const wasHigh = this.isHigh;
    this.add(-bytes);
    if (wasHigh && !this.isHigh) this.#onRoom();
  }

  #exceeds(ownLimit: number, memberLimit: number, exemptBytes: number): boolean {
    return this.#bytes > ownLimit ||
      (this.#bytes > exemptBytes && this.#member.unsentBytes > memberLimit);
  }
}

/** Holds the bytes that were written to one link against their objects, until its gateway has confirmed them. */
export class Receipts {
  readonly #link: Pick<Link, "send" | "isOver">;
  /** The oldest first. */
  readonly #asked: Map<Unsent, number>[] = [];
  #batch = new Map<Unsent, number>();
  #batchBytes = 0;

  constructor(link: Pick<Link, "send" | "isOver">) {
    this.#link = link;
  }

  add(unsent: Unsent, bytes: number): void {
    if (this.#link.isOver) return;
    unsent.add(bytes);
    this.#batch.set(unsent, (this.#batch.get(unsent) ?? 0) + bytes);
    if ((this.#batchBytes += bytes) >= BATCH_BYTES) this.ask();
  }

  /** Asks the gateway to confirm what it has not been asked about. */
  ask(): void {
    if (this.#batch.size === 0) return;
    this.#asked.push(this.#batch);
    this.#batch = new Map();
    this.#batchBytes = 0;
    this.#link.send({ type: "confirmOutput" });
  }

  confirmed(): void {
    for (const [unsent, bytes] of this.#asked.shift() ?? []) unsent.release(bytes);
  }

  /** Call this once the link has ended. */
  close(): void {
    this.ask();
    while (this.#asked.length > 0) this.confirmed();
  }
}
