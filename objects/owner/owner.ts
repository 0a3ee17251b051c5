import { Buffer } from "node:buffer";
import { memberNamed, memberOf } from "../../coordination/core/state.ts";
import type { DataContext } from "../../store/partition_data.ts";
import type { Held } from "../../coordination/leaderships.ts";
import type { Clock } from "../../kit/clock.ts";
import { type LogFields, LogThrottle } from "../../kit/logger.ts";
import type { Kind } from "../kind.ts";
import { MOST_OBJECTS, TICK_MS } from "../limits.ts";
import type { Link } from "../wire/link.ts";
import { Census } from "./socket_query.ts";
import { GateEnd } from "./gateway_connection.ts";
import type { Life } from "./activation.ts";
import { Population } from "./activation_pool.ts";
import { OwnedPartition } from "./owned_partition.ts";
import type { Slot } from "./slot.ts";

/** A thread that stood for so long is worth a line. */
const BLOCKED_MS = 1_000;
/** Idle objects of a kind that are stopped in one tick. */
const MOST_SLEEPS = 2_500;

/** The part of a member that runs the objects of the partitions that it leads. */
export class Owner {
  readonly context: DataContext;
  readonly clock: Clock;
  readonly census: Census;
  readonly populations: Map<string, Population> = new Map();
  readonly reigns: Map<number, OwnedPartition> = new Map();
  /** For each partition, the token under which an object last ended. It outlasts a reign, as the next may have the same token. */
  readonly endedUnder: Map<number, number> = new Map();
  readonly gates: Set<GateEnd> = new Set();
  /** What has a deadline. */
  readonly ticking: Set<{ tick(nowMs: number): void }> = new Set();
  readonly counts: { moves: number; refusedWrites: number } = { moves: 0, refusedWrites: 0 };
  readonly #throttle = new LogThrottle(10_000);
  #lastCopy: Uint8Array | undefined;
  #tickedMs: number;
  #isClosed = false;

  constructor(context: DataContext) {
    this.context = context;
    this.clock = context.clock;
    this.census = new Census(context);
    this.#tickedMs = this.clock.now();
    context.leaderships.add((partition, held) => this.#lead(partition, held));
  }

  get isClosing(): boolean {
    const { state, local, leaderships } = this.context;
    return this.#isClosed || leaderships.isEnding ||
      memberOf(state, local.member)?.leaving !== undefined;
  }

  declare(kind: Kind): void {
    this.populations.set(kind.name, new Population(kind));
  }

  accept(link: Link): void {
    this.gates.add(new GateEnd(this, link));
  }

  /** Whether one more object may start. At the limit the one that is idle for longest is stopped for it. */
  makeRoom(): boolean {
    let count = 0;
    let idlest: Life | undefined;
    for (const { live, oldest } of this.populations.values()) {
      count += live;
      if (oldest && oldest.idleSinceMs < (idlest?.idleSinceMs ?? Infinity)) idlest = oldest;
    }
    if (count < MOST_OBJECTS) return true;
    idlest?.slot.sleep();
    return idlest !== undefined;
  }

  /** Bytes that the sender cannot change any more. For a broadcast it is the same copy each time, which then travels once. */
  copyOf(bytes: Uint8Array): Uint8Array {
    const last = this.#lastCopy;
    if (last?.length === bytes.length && Buffer.compare(last, bytes) === 0) return last;
    return this.#lastCopy = new Uint8Array(bytes);
  }

  /** Names an object in the log if no timer has run for long while its code did. */
  noteIfBlocked(slot: Slot, sinceMs: number): void {
    const nowMs = this.clock.now();
    const blockedMs = Math.round(nowMs - Math.max(sinceMs, this.#tickedMs + TICK_MS));
    if (blockedMs < BLOCKED_MS) return;
    this.#tickedMs = nowMs;
    slot.warn(
      "the thread stood still while an object ran: split its work, or give it to a worker",
      {
        blockedMs,
      },
    );
  }

  warn(message: string, fields: LogFields): void {
    const held = this.#throttle.pass(`${fields.kind} ${message}`, this.clock.now());
    if (held === undefined) return;
    this.context.logger.warn(message, { ...fields, ...(held > 0 && { more: held }) });
  }

  tick(nowMs: number): void {
    this.#tickedMs = nowMs;
    this.#lastCopy = undefined;
    for (const one of [...this.ticking]) if (this.ticking.has(one)) one.tick(nowMs);
    for (const gate of this.gates) {
      gate.tick(nowMs, !memberNamed(this.context.state, gate.hello?.member ?? "")?.session);
    }
    for (const population of this.populations.values()) {
      for (let count = 0; count < MOST_SLEEPS; count++) {
        const { oldest, kind } = population;
        if (oldest === undefined || nowMs - oldest.idleSinceMs < kind.idleMs) break;
        oldest.slot.sleep();
      }
    }
  }

  /** Stops the objects that nobody took over, and starts no more. */
  leave(): void {
    this.#isClosed = true;
    for (const reign of this.reigns.values()) reign.leave();
  }

  close(): void {
    this.#isClosed = true;
    for (const reign of this.reigns.values()) reign.drop();
    for (const { link } of this.gates) link.end();
  }

  /** A lease may run out and be renewed under one leadership: then another reign begins. */
  async #lead(partition: number, { token, signal }: Held): Promise<void> {
    signal.addEventListener("abort", () => this.reigns.get(partition)?.leave(), { once: true });
    const goesOn = () => !signal.aborted && !this.#isClosed;
    while (goesOn()) {
      const reign = new OwnedPartition(this, partition, token);
      this.reigns.get(partition)?.drop(); // after `drainTimeoutMs` nobody waits for it
      this.reigns.set(partition, reign);
      await reign.run();
      if (this.reigns.get(partition) === reign) this.reigns.delete(partition);
      if (goesOn()) await new Promise<void>((resolve) => void this.clock.setTimer(50, resolve));
    }
  }
}
