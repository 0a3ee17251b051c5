/**
 * Tells the leaders of all members that garbage is being deleted. A limit applies to all partitions
 * of a member, so a sweep in one makes room in the others.
 *
 * @module
 */
import { listOf, number, record, text } from "../../../../kit/pure/shapes.ts";
import { jsonMethod, type Method } from "../../../../transport/rpc/method.ts";
import type { StoreContext } from "../../../store/caller/member.ts";

/** Calls of further names fail with `full` instead of waiting. */
const MAX_NAMESPACES = 1_024;

/** The namespaces in which a sweep deletes garbage, and the time since it began. */
interface Report {
  readonly namespaces: readonly string[];
  readonly runningMs: number;
}

/** A one-way message would reset the connection to a release without it. */
const SWEEPING: Method<Report, null> = jsonMethod("collections.sweeping", "data");
const IS_REPORT = /* @__PURE__ */ record({
  namespaces: /* @__PURE__ */ listOf(text, MAX_NAMESPACES),
  runningMs: number,
});

/** The recent reports of one namespace. */
interface Reported {
  readonly lastMs: number;
  /** The report of the sweep that had run longest. */
  readonly longest: { readonly atMs: number; readonly runningMs: number };
}

/**
 * The recent sweeps of a cluster in which a limit is reached. A report expires, so a sweep that
 * cannot commit delays no other partition's calls for long. It also outlasts its sweep, whose last
 * deletions the followers must still apply and report.
 */
export class Sweeps {
  readonly #context: StoreContext;
  /** By namespace, in the order of their last reports. */
  readonly #reported = new Map<string, Reported>();

  constructor(context: StoreContext) {
    this.#context = context;
    context.rpc.respond(SWEEPING, (report) => {
      if (IS_REPORT(report)) this.#record(report);
      return null;
    });
  }

  /**
   * Whether a sweep may end the refusals of a call. Only its namespace's own garbage counts for
   * `maxBytes`. Sweeps that began long after the call do not count, or it would wait for as long as a
   * consumer keeps draining.
   */
  mayRelieve(namespace: string, callAgeMs: number): boolean {
    this.#expire();
    const { data, local } = this.#context;
    const isTimely = (reported: Reported | undefined) =>
      reported !== undefined && callAgeMs < this.#runningMs(reported) + 2 * local.timing.responseMs;
    return data.budget.pressures.values().some(({ full }) => full.includes(namespace))
      ? isTimely(this.#reported.get(namespace))
      : this.#reported.values().some(isTimely);
  }

  /** Reports that a sweep of this member is about to delete garbage of some namespaces. */
  report(namespaces: ReadonlySet<string>, startMs: number): void {
    const { data, clock, local, rpc, state } = this.#context;
    if (data.budget.pressures.size === 0) return;
    const nowMs = clock.now(), runningMs = nowMs - startMs, { retryMs } = local.timing;
    const isDue = (namespace: string) => {
      const reported = this.#reported.get(namespace);
      return reported === undefined || reported.lastMs <= nowMs - retryMs ||
        runningMs >= this.#runningMs(reported) + retryMs;
    };
    const due = namespaces.values().take(MAX_NAMESPACES).filter(isDue).toArray();
    if (due.length === 0) return;
    const report = { namespaces: due, runningMs };
    this.#record(report);
    for (const { id, addr, session } of state.members) {
      if (id === local.member || session === undefined) continue;
      rpc.request(addr, SWEEPING, report).catch(() => {/* Its calls fail with `full`. */});
    }
  }

  #runningMs({ longest }: Reported): number {
    return this.#hasExpired(longest.atMs) ? 0 : longest.runningMs;
  }

  #record({ namespaces, runningMs }: Report): void {
    const atMs = this.#context.clock.now();
    for (const namespace of namespaces) {
      const old = this.#reported.get(namespace);
      const longest = old && this.#runningMs(old) > runningMs ? old.longest : { atMs, runningMs };
      this.#reported.delete(namespace);
      this.#reported.set(namespace, { lastMs: atMs, longest });
    }
    this.#expire();
  }

  #hasExpired(reportedMs: number): boolean {
    const { clock, local } = this.#context;
    return reportedMs < clock.now() - local.timing.responseMs;
  }

  #expire(): void {
    for (const [namespace, { lastMs }] of this.#reported) {
      if (!this.#hasExpired(lastMs) && this.#reported.size <= MAX_NAMESPACES) return;
      this.#reported.delete(namespace);
    }
  }
}
