/**
 * The client's half of call order: it starts the calls of each key so that they take effect in the
 * order in which they were made.
 *
 * Consecutive reads run together. Consecutive writes are pipelined, and each names its predecessor
 * for the leader to check. Any other call waits until the earlier ones have finished.
 *
 * @module
 */
import { blankOf } from "../../../kit/pure/blank.ts";
import { isSwap, type Operation, operation } from "../core/operation.ts";
import { HAS_PAGES } from "../core/procedure.ts";
import type { Call } from "./call.ts";
import { KeyIndex } from "./key_index.ts";

/** With this many writes held back, the reads among them go through the log, and so are pipelined too. */
const BACKLOG_WRITES = 8;

/** The unfinished calls of one key, linked by `previous` and `next`. */
export class KeyCalls {
  static readonly blank: object = /* @__PURE__ */ blankOf(this);
  readonly key: string;
  last: Call | undefined;
  /** The oldest call that is held back. All later ones are too. */
  firstHeld: Call | undefined;
  writes: number = 0;
  started: number = 0;
  startedWrites: number = 0;
  /** Falls to 1 when a write is out of order and grows with each success, as in TCP's slow start. */
  maxStarted: number = Infinity;
  isAdvancing: boolean = false;
  /** When one of them was last known to wait for, or to lose against, another caller's write. */
  contendedAtMs: number = -Infinity;

  constructor(key: string) {
    this.key = key;
  }
}

/** A running `clear`. */
interface Clearing {
  readonly prefix: string;
  /** By partition. */
  readonly isFinished: boolean[];
  /** The callbacks that wait for it to finish a partition. */
  readonly listeners: Map<number, (() => void)[]>;
}

/** Decides when each call may start, so that the calls of a key take effect in order. */
export class CallOrder {
  readonly #start: (call: Call) => void;
  readonly #keys = new KeyIndex<KeyCalls>();
  readonly #clearings = new Set<Clearing>();

  /** @param start Sends a call, which may finish at once. */
  constructor(start: (call: Call) => void) {
    this.#start = start;
  }

  /** Whether an unfinished call may change the key. */
  hasWrites(partition: number, key: string): boolean {
    if (this.#keys.get(partition, key)?.writes) return true;
    return this.#clearings.size > 0 && this.#clearingsOf(partition, key).length > 0;
  }

  /** Queues a call behind those of its key, and starts it if it need not wait. */
  add(call: Call): void {
    const { partition, operation: { key } } = call;
    let calls = this.#keys.get(partition, key);
    if (calls === undefined) this.#keys.add(partition, calls = new KeyCalls(key));
    call.keyCalls = calls;
    call.isHeld = true;
    call.previous = calls.last;
    if (calls.last !== undefined) calls.last.next = call;
    calls.last = call;
    calls.firstHeld ??= call;
    if (isWrite(call)) calls.writes++;
    if (this.#clearings.size > 0) this.#awaitClearings(call);
    this.#advance(calls);
  }

  /** Ends one of the waits that a queued call counts in `blockers`. */
  unblock(call: Call): void {
    call.blockers--;
    this.#advance(call.keyCalls!);
  }

  /** Removes a finished call, and starts those that waited for it. */
  delete(call: Call, hasSucceeded: boolean): void {
    const { previous, next, keyCalls: calls } = call;
    if (calls === undefined) return;
    if (previous !== undefined) previous.next = next;
    if (next === undefined) calls.last = previous;
    else next.previous = previous;
    call.previous = call.next = undefined;
    if (calls.firstHeld === call) calls.firstHeld = next;
    if (!call.isHeld) setHeld(calls, call, true);
    if (isWrite(call)) calls.writes--;
    if (hasSucceeded) calls.maxStarted++;
    if (call.onFinish !== undefined) { for (const listener of call.onFinish) listener(); }
    if (calls.last === undefined) this.#keys.delete(call.partition, calls);
    else this.#advance(calls);
  }

  /** Holds back a write whose predecessor the leader lacks, with all later calls of its key. */
  rewind(call: Call): void {
    const calls = call.keyCalls;
    if (calls === undefined || call.isHeld) return;
    for (let at: Call | undefined = call; at?.isHeld === false; at = at.next) {
      setHeld(calls, at, true);
    }
    calls.firstHeld = call;
    calls.maxStarted = 1;
    this.#advance(calls);
  }

  /** For each partition, the ends of the unfinished calls on keys with a prefix. */
  pending(prefix: string, which: "all" | "writes"): Map<number, Promise<void>[]> {
    const ends = new Map<number, Promise<void>[]>();
    const add = (partition: number, listeners: (() => void)[]) => {
      if (!ends.has(partition)) ends.set(partition, []);
      ends.get(partition)!.push(new Promise((resolve) => listeners.push(resolve)));
    };
    for (const { key, last } of this.#keys.values()) {
      if (!key.startsWith(prefix)) continue;
      for (let call = last; call !== undefined; call = call.previous) {
        if (which === "all" || isWrite(call)) add(call.partition, call.onFinish ??= []);
      }
    }
    for (const clearing of this.#clearings) {
      if (!clearing.prefix.startsWith(prefix) && !prefix.startsWith(clearing.prefix)) continue;
      for (const [partition, isFinished] of clearing.isFinished.entries()) {
        if (!isFinished) add(partition, listenersOf(clearing, partition));
      }
    }
    return ends;
  }

  /** Holds back later calls on keys with a prefix. Returns the function that releases each partition, once. */
  hold(prefix: string, partitionCount: number): (partition: number) => void {
    const isFinished = new Array<boolean>(partitionCount).fill(false);
    const clearing: Clearing = { prefix, isFinished, listeners: new Map() };
    let unfinished = partitionCount;
    this.#clearings.add(clearing);
    return (partition) => {
      isFinished[partition] = true;
      if (--unfinished === 0) this.#clearings.delete(clearing);
      if (clearing.listeners.size === 0) return;
      for (const listener of listenersOf(clearing, partition).splice(0)) listener();
    };
  }

  #clearingsOf(partition: number, key: string): Clearing[] {
    return [...this.#clearings].filter(({ prefix, isFinished }) =>
      isFinished[partition] === false && key.startsWith(prefix)
    );
  }

  #awaitClearings(call: Call): void {
    for (const clearing of this.#clearingsOf(call.partition, call.operation.key)) {
      call.blockers++;
      listenersOf(clearing, call.partition).push(() => this.unblock(call));
    }
  }

  /** A loop, not recursion: a local read finishes while it is started. */
  #advance(calls: KeyCalls): void {
    if (calls.isAdvancing) return;
    calls.isAdvancing = true;
    for (let call = calls.firstHeld; call !== undefined; call = calls.firstHeld) {
      // An aborted call is about to be removed. It has no sequence number for its successor to name.
      if (call.signal?.aborted) break;
      if (call.blockers > 0 || calls.started >= calls.maxStarted) break;
      const { previous, operation: { type, key } } = call;
      if (previous !== undefined && !runTogether(previous, call)) {
        const hasBacklog = calls.writes - calls.startedWrites >= BACKLOG_WRITES;
        if (type !== "get" || !isPipelined(previous) || !hasBacklog) break;
        call.operation = operation("read", key);
      }
      calls.firstHeld = call.next;
      setHeld(calls, call, false);
      this.#start(call);
    }
    calls.isAdvancing = false;
  }
}

function listenersOf({ listeners }: Clearing, partition: number): (() => void)[] {
  if (!listeners.has(partition)) listeners.set(partition, []);
  return listeners.get(partition)!;
}

function setHeld(calls: KeyCalls, call: Call, isHeld: boolean): void {
  const change = isHeld ? -1 : 1;
  call.isHeld = isHeld;
  calls.started += change;
  if (isWrite(call)) calls.startedWrites += change;
}

function isWrite({ operation: { type } }: Call): boolean {
  return !isUnloggedRead(type) && type !== "read";
}

function isUnloggedRead(type: Operation["type"]): boolean {
  return type === "get" || type === "query";
}

/** Whether a later write may be sent behind this call. An update takes two requests. */
function isPipelined({ operation: { type, argument } }: Call): boolean {
  if (type === "call") return argument !== HAS_PAGES;
  return !isUnloggedRead(type) && type !== "reserve" && !isSwap(type);
}

/** A write does not run beside an earlier `get`, whose retry would see it. */
function runTogether(earlier: Call, later: Call): boolean {
  const { type } = later.operation;
  if (isUnloggedRead(type)) return isUnloggedRead(earlier.operation.type);
  return isPipelined(earlier) && (type === "reserve" || isPipelined(later));
}
