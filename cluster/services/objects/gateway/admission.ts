/**
 * Decides when a gateway sends a call or a new socket on to its owner, so that a burst waits here.
 *
 * @module
 */
import { CALL_TIMEOUT_MS } from "../../../coordination/core/timing.ts";
import { processLimitBytes, type ProcessMemory } from "../../../store/memory/default_budget.ts";
import type { Clock } from "../../../../kit/clock.ts";
import { type Chain, chains } from "../chain.ts";
import { HistorySize, OPENING_BYTES } from "../history_size.ts";
import { MAX_REQUESTS, MIB } from "../limits.ts";
import { type Windowed, Windows } from "../windows.ts";
import type { PendingRequest, Target } from "./pending.ts";
import type { Route } from "./route.ts";
import type { GatewaySocket } from "./socket.ts";

/** What the new sockets of one object may leave unread here. They may be about to get twice the rest. */
const HISTORY_BUDGET_BYTES = 32 * MIB;
/** While those of all objects leave more unread, only objects without any get new ones. */
const MAX_UNREAD_BYTES = 128 * MIB;
/** A socket with no more than this has read its history. */
const CAUGHT_UP_BYTES = 64 * 1024;

/** A socket that needs longer for its history is slow. It leaves its object's budget to the sockets behind it. */
const SLOW_AFTER_MS = 500;
/** The slow sockets of all objects may leave this share of the process's memory unread. */
const SLOW_SHARE = 1 / 16;

/** The recent sockets of one object. */
interface Arrivals {
  readonly history: HistorySize;
  /** Each with the time at which it was accepted. */
  readonly unread: Map<GatewaySocket, number>;
  unreadBytes: number;
  isRecent: boolean;
}

/** The windows of one gateway. */
export class Admission {
  readonly #calls: Windows;
  readonly #opens: Windows;
  readonly #arrivals = new Map<string, Arrivals>();
  /** Each handler has windows of its own, since the calls of other chains may be waiting for it. */
  readonly #chainIds = new WeakMap<Chain, number>();
  readonly #slow = new Set<GatewaySocket>();
  readonly #clock: Clock;
  readonly #memory: () => ProcessMemory;
  #lastChainId = 0;
  #unreadBytes = 0;

  constructor(clock: Clock, memory: () => ProcessMemory) {
    this.#clock = clock;
    this.#memory = memory;
    const timeoutMs = CALL_TIMEOUT_MS;
    this.#calls = new Windows({ clock, timeoutMs, sizeOf: () => MAX_REQUESTS });
    this.#opens = new Windows({ clock, timeoutMs, sizeOf: (id) => this.#openWindowSize(id) });
  }

  get waiting(): number {
    return this.#calls.waiting + this.#opens.waiting;
  }

  call(route: Route, pending: PendingRequest): void {
    const chain = pending.chainStartMs === undefined ? undefined : chains.getStore()!;
    if (chain && !this.#chainIds.has(chain)) this.#chainIds.set(chain, ++this.#lastChainId);
    const id = idOf(pending.target, chain && this.#chainIds.get(chain));
    this.#calls.submit(id, new Submission(route, pending, undefined));
  }

  /** @param signal That of the client's request. */
  open(route: Route, pending: PendingRequest, signal: AbortSignal): void {
    this.#opens.submit(idOf(pending.target), new Submission(route, pending, signal));
  }

  /** Notes a socket that its object has accepted, before its client is upgraded. */
  accepted(socket: GatewaySocket): void {
    const id = idOf(socket.target), { unreadBytes } = socket;
    const arrivals = this.#arrivals.get(id) ??
      { history: new HistorySize(), unread: new Map(), unreadBytes: 0, isRecent: true };
    this.#arrivals.set(id, arrivals);
    this.#measure(arrivals);
    arrivals.isRecent = true;
    arrivals.history.record(unreadBytes);
    if (unreadBytes <= CAUGHT_UP_BYTES) return;
    arrivals.unread.set(socket, this.#clock.now());
    arrivals.unreadBytes += unreadBytes;
    this.#unreadBytes += unreadBytes;
  }

  tick(): void {
    if (this.#unreadBytes > 0 || this.#slow.size > 0) this.#separateSlow();
    for (const [id, arrivals] of this.#arrivals) {
      this.#measure(arrivals);
      if (!arrivals.isRecent && arrivals.unread.size === 0) this.#arrivals.delete(id);
      arrivals.isRecent = arrivals.unread.size > 0;
    }
    this.#opens.advance();
  }

  /** Call this once the gateway has closed. */
  close(): void {
    this.#calls.flush();
    this.#opens.flush();
  }

  #separateSlow(): void {
    const beforeMs = this.#clock.now() - SLOW_AFTER_MS;
    let freeBytes = SLOW_SHARE * processLimitBytes(this.#memory());
    for (const socket of this.#slow) {
      const { unreadBytes } = socket;
      if (unreadBytes > CAUGHT_UP_BYTES) freeBytes -= unreadBytes;
      else this.#slow.delete(socket);
    }
    for (const { unread } of this.#arrivals.values()) {
      for (const [socket, acceptedMs] of unread) {
        const { unreadBytes } = socket;
        if (acceptedMs > beforeMs || unreadBytes > freeBytes) continue;
        freeBytes -= unreadBytes;
        unread.delete(socket);
        this.#slow.add(socket);
      }
    }
  }

  #measure(arrivals: Arrivals): void {
    let sum = 0;
    for (const socket of arrivals.unread.keys()) {
      const { unreadBytes } = socket;
      if (unreadBytes > CAUGHT_UP_BYTES) sum += unreadBytes;
      else arrivals.unread.delete(socket);
    }
    this.#unreadBytes += sum - arrivals.unreadBytes;
    arrivals.unreadBytes = sum;
  }

  #openWindowSize(id: string): number {
    const { history = new HistorySize(), unreadBytes = 0 } = this.#arrivals.get(id) ?? {};
    const isCrowded = this.#unreadBytes > MAX_UNREAD_BYTES;
    if (unreadBytes >= HISTORY_BUDGET_BYTES || (isCrowded && unreadBytes > 0)) return 0;
    return isCrowded ? 1 : Math.min(MAX_REQUESTS, history.countIn(OPENING_BYTES - 2 * unreadBytes));
  }
}

class Submission implements Windowed {
  readonly #route: Route;
  readonly #pending: PendingRequest;
  readonly #signal: AbortSignal | undefined;

  constructor(route: Route, pending: PendingRequest, signal: AbortSignal | undefined) {
    this.#route = route;
    this.#pending = pending;
    this.#signal = signal;
  }

  get bytes(): number {
    return this.#pending.bytes;
  }

  start(): Promise<unknown> {
    const pending = this.#pending, signal = this.#signal;
    const freed = signal === undefined ? pending.promise : new Promise<void>((resolve) => {
      pending.onCredit = resolve;
      pending.promise.then(() => resolve(), () => resolve());
    });
    if (signal?.aborted) pending.fail("overloaded");
    else this.#route.submit(pending);
    return freed;
  }

  refuse(): void {
    this.#route.failed(this.#pending, "overloaded");
  }
}

function idOf({ kind, key }: Target, chainId: number = 0): string {
  return `${chainId} ${kind.length} ${kind}${key}`;
}
