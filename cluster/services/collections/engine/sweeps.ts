/**
 * Tells the leaders of all members that garbage is being deleted. A limit applies to all partitions
 * of a member, so a sweep in one makes room in the others.
 *
 * @module
 */
import { listOf, text } from "../../../../kit/pure/shapes.ts";
import { jsonMethod, type Method } from "../../../../transport/rpc/method.ts";
import type { StoreContext } from "../../../store/caller/member.ts";

/** Calls of further names fail with `full` instead of waiting. */
const MAX_NAMESPACES = 1_024;
/** Lists the namespaces that have garbage. A one-way message would reset the connection to a release without it. */
const SWEEPING: Method<readonly string[], null> = jsonMethod("collections.sweeping", "data");
const IS_NAMESPACES = /* @__PURE__ */ listOf(text, MAX_NAMESPACES);

/**
 * The recent sweeps of a cluster in which a limit is reached. A report expires, so a sweep that
 * cannot commit delays no other partition's calls for long. It also outlasts its sweep, whose last
 * deletions the followers must still apply and report.
 */
export class Sweeps {
  readonly #context: StoreContext;
  /** The time of each namespace's last report, oldest first. */
  readonly #reportedMs = new Map<string, number>();

  constructor(context: StoreContext) {
    this.#context = context;
    context.rpc.respond(SWEEPING, (namespaces) => {
      if (IS_NAMESPACES(namespaces)) this.#record(namespaces);
      return null;
    });
  }

  /** Whether a sweep may end the refusals of a namespace. Only its own garbage counts for its `maxBytes`. */
  mayRelieve(namespace: string): boolean {
    this.#expire();
    if (this.#reportedMs.has(namespace)) return true;
    const { pressures } = this.#context.data.budget;
    return this.#reportedMs.size > 0 &&
      !pressures.values().some(({ full }) => full.includes(namespace));
  }

  /** Reports that this member is about to delete garbage of some namespaces. */
  report(namespaces: ReadonlySet<string>): void {
    const { data, clock, local, rpc, state } = this.#context;
    if (data.budget.pressures.size === 0) return;
    const beforeMs = clock.now() - local.timing.retryMs;
    const due = namespaces.values().take(MAX_NAMESPACES)
      .filter((namespace) => (this.#reportedMs.get(namespace) ?? -Infinity) <= beforeMs).toArray();
    if (due.length === 0) return;
    this.#record(due);
    for (const { id, addr, session } of state.members) {
      if (id === local.member || session === undefined) continue;
      rpc.request(addr, SWEEPING, due).catch(() => {/* Its calls fail with `full`. */});
    }
  }

  #record(namespaces: readonly string[]): void {
    const nowMs = this.#context.clock.now();
    for (const namespace of namespaces) {
      this.#reportedMs.delete(namespace);
      this.#reportedMs.set(namespace, nowMs);
    }
    this.#expire();
  }

  #expire(): void {
    const { clock, local } = this.#context;
    const oldestMs = clock.now() - local.timing.responseMs;
    for (const [namespace, atMs] of this.#reportedMs) {
      if (atMs >= oldestMs && this.#reportedMs.size <= MAX_NAMESPACES) return;
      this.#reportedMs.delete(namespace);
    }
  }
}
