import { Configurations } from "./configurations.ts";
import type { Operation } from "./operation.ts";
import { Code, type Initial, type Problem, problemOf } from "./problem.ts";

/** Options of {@link searchKey}. */
export interface SearchOptions {
  /** The register's initial value. */
  readonly initial: Initial;
  /** Maximum operations tried and configurations visited before the result is `unknown`. */
  readonly maxSteps: number;
  /** Whether to skip configurations that were already visited (Lowe). @default true */
  readonly memoise?: boolean;
}

/** The result of {@link searchKey}. */
export interface SearchResult {
  /** Whether a linearization exists, or `unknown` at the step limit. */
  readonly verdict: "linearizable" | "violation" | "unknown";
  /** The linearization, if any, without unknown operations that need not have taken effect. */
  readonly order: readonly Operation[];
  /** Steps taken. */
  readonly steps: number;
}

/**
 * Searches for a linearization of one key's operations. The algorithm of Wing and Gong (Testing and
 * Verifying Concurrent Objects, 1993) repeatedly picks an operation that no remaining one precedes.
 * Lowe's memoization (Testing for Linearizability, 2017) avoids revisiting a pair of linearized
 * operations and state.
 *
 * Operations that precede the first pending response are linearized, and those invoked after it are
 * not. A configuration is therefore that response, the state, and one bit per concurrent operation.
 *
 * Two pruning rules preserve the result: a read-only operation that matches the state is taken
 * immediately, and a value that must still be observed is not overwritten unless a remaining
 * operation can restore it.
 *
 * A stale read may be ordered before its invocation, but not before its process's previous stale
 * read or after its response. Omit stale reads to check the other operations alone.
 */
export function searchKey(operations: readonly Operation[], options: SearchOptions): SearchResult {
  return new Search(problemOf(operations, options.initial), options).run();
}

const HEADER = 2;

class Search {
  readonly #problem: Problem;
  readonly #maxSteps: number;
  readonly #memo: Configurations | undefined;
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  /** Heads of the circular lists of required and optional operations not yet linearized. */
  readonly #must: number;
  readonly #may: number;
  readonly #done: Uint8Array;
  readonly #observers: Int32Array;
  readonly #makers: Int32Array;
  /**
   * The current configuration: the first pending response, the state, one bit per concurrent
   * operation, and each process's count of linearized stale reads.
   */
  readonly #now: Int32Array;
  readonly #chainsAt: number;
  #order: number[] = [];
  #steps = 0;

  constructor(problem: Problem, { maxSteps, memoise = true }: SearchOptions) {
    const n = problem.operations.length;
    this.#problem = problem;
    this.#maxSteps = maxSteps;
    this.#chainsAt = HEADER + Math.ceil(problem.slots / 32);
    this.#now = new Int32Array(this.#chainsAt + problem.staleChains.length);
    this.#memo = memoise ? new Configurations(this.#now.length) : undefined;
    this.#next = new Int32Array(n + 2);
    this.#previous = new Int32Array(n + 2);
    this.#must = n;
    this.#may = n + 1;
    this.#done = new Uint8Array(n);
    this.#observers = new Int32Array(problem.values);
    this.#makers = new Int32Array(problem.values);
    this.#now[1] = problem.initial;
    for (const head of [this.#must, this.#may]) this.#next[head] = this.#previous[head] = head;
    for (let i = 0; i < n; i++) {
      if (problem.plain) this.#count(i, 1);
      if (problem.slot[i]! < 0) continue;
      const head = problem.ret[i] === Infinity ? this.#may : this.#must;
      const last = this.#previous[head]!;
      this.#next[last] = this.#previous[head] = i;
      this.#previous[i] = last;
      this.#next[i] = head;
    }
  }

  run(): SearchResult {
    const { code, returns } = this.#problem;
    const width = this.#now.length;
    let saved = new Int32Array(64 * width);
    const frames: { readonly operation: number; readonly taken: number }[] = [];
    const back = (): number => {
      const { operation, taken } = frames.pop()!;
      while (this.#order.length > taken) this.#put(this.#order.pop()!);
      this.#now.set(saved.subarray(frames.length * width, (frames.length + 1) * width));
      return this.#next[operation]!;
    };
    this.#absorb();
    if (this.#now[0] === returns.length) return this.#result("linearizable");
    let cursor = this.#next[this.#must]!;
    for (;;) {
      const operation = this.#candidate(cursor);
      if (operation < 0) {
        if (frames.length === 0) return this.#result("violation");
        cursor = back();
        continue;
      }
      const pure = code[operation] === Code.read || code[operation] === Code.refused;
      if (!pure && ++this.#steps > this.#maxSteps) return this.#result("unknown");
      const state = pure ? -1 : this.#after(operation);
      if (state < 0) {
        cursor = this.#next[operation]!;
        continue;
      }
      if ((frames.length + 1) * width > saved.length) {
        const larger = new Int32Array(saved.length * 2);
        larger.set(saved);
        saved = larger;
      }
      saved.set(this.#now, frames.length * width);
      frames.push({ operation, taken: this.#order.length });
      this.#take(operation);
      this.#now[1] = state;
      this.#absorb();
      if (this.#now[0] === returns.length) return this.#result("linearizable");
      cursor = this.#memo !== undefined && !this.#memo.add(this.#now)
        ? back()
        : this.#next[this.#must]!;
    }
  }

  #result(verdict: SearchResult["verdict"]): SearchResult {
    const order = verdict === "linearizable"
      ? this.#order.map((i) => this.#problem.operations[i]!)
      : [];
    return { verdict, order, steps: this.#steps };
  }

  /** Position of the first pending response. No operation invoked later can be next. */
  #limit(): number {
    const { ret, returns } = this.#problem;
    const front = this.#now[0]!;
    return front === returns.length ? Infinity : ret[returns[front]!]!;
  }

  /** Returns the next eligible operation from `cursor`, required ones first, or −1. */
  #candidate(cursor: number): number {
    const { call, twin } = this.#problem;
    const limit = this.#limit();
    let at = cursor;
    if (at === this.#must || (at < this.#must && !this.#optional(at) && call[at]! > limit)) {
      at = this.#next[this.#may]!;
    }
    while (at < this.#must && call[at]! <= limit) {
      if (twin[at]! < 0 || this.#done[twin[at]!] === 1) return at;
      at = this.#next[at]!;
    }
    return -1;
  }

  #optional(operation: number): boolean {
    return this.#problem.ret[operation] === Infinity;
  }

  /** Returns the state after a write, or −1 if the write is impossible or pruned. */
  #after(operation: number): number {
    const { code, a, b, plain } = this.#problem;
    const state = this.#now[1]!;
    const [from, to] = [a[operation]!, b[operation]!];
    switch (code[operation]) {
      case Code.append: {
        const made = this.#problem.append(state, from);
        return to >= 0 && made !== to ? -1 : made;
      }
      case Code.replace:
        if (state !== from) return -1;
        // A required `cas` is itself counted as an observer of the state.
        return this.#observers[state]! > (this.#optional(operation) ? 0 : 1) &&
            plain && this.#makers[state] === 0
          ? -1
          : to;
      default:
        return plain && state !== from && this.#observers[state]! > 0 && this.#makers[state] === 0
          ? -1
          : from;
    }
  }

  /** Linearizes all eligible read-only operations that match the state. */
  #absorb(): void {
    const { code, a, call, staleChains } = this.#problem;
    const state = this.#now[1]!;
    for (let chain = 0; chain < staleChains.length; chain++) {
      const reads = staleChains[chain]!;
      let at = this.#now[this.#chainsAt + chain]!;
      while (at < reads.length && a[reads[at]!] === state) this.#take(reads[at++]!);
      this.#now[this.#chainsAt + chain] = at;
    }
    let at = this.#next[this.#must]!;
    while (at !== this.#must && call[at]! <= this.#limit()) {
      this.#steps++;
      const next = this.#next[at]!;
      if (code[at] === Code.read ? a[at] === state : code[at] === Code.refused && a[at] !== state) {
        this.#take(at);
      }
      at = next;
    }
  }

  #take(operation: number): void {
    const { slot, returns, plain } = this.#problem;
    this.#done[operation] = 1;
    this.#order.push(operation);
    if (plain) this.#count(operation, -1);
    const bit = slot[operation]!;
    if (bit >= 0) {
      this.#now[HEADER + (bit >> 5)]! |= 1 << (bit & 31);
      const [next, previous] = [this.#next[operation]!, this.#previous[operation]!];
      this.#next[previous] = next;
      this.#previous[next] = previous;
    }
    let front = this.#now[0]!;
    for (; front < returns.length && this.#done[returns[front]!] === 1; front++) {
      const passed = slot[returns[front]!]!;
      if (passed >= 0) this.#now[HEADER + (passed >> 5)]! &= ~(1 << (passed & 31));
    }
    this.#now[0] = front;
  }

  /** Undoes the latest {@link Search.#take}. The caller restores `#now`. */
  #put(operation: number): void {
    this.#done[operation] = 0;
    if (this.#problem.plain) this.#count(operation, 1);
    if (this.#problem.slot[operation]! < 0) return;
    this.#next[this.#previous[operation]!] = operation;
    this.#previous[this.#next[operation]!] = operation;
  }

  #count(operation: number, by: number): void {
    const { code, a, b } = this.#problem;
    const kind = code[operation];
    if (kind === Code.write) this.#makers[a[operation]!]! += by;
    if (kind === Code.replace) this.#makers[b[operation]!]! += by;
    if (kind === Code.read || (kind === Code.replace && !this.#optional(operation))) {
      this.#observers[a[operation]!]! += by;
    }
  }
}
