/**
 * Polls all members for their reports.
 *
 * @module
 */
import type { Clock } from "../kit/clock.ts";
import { Differences } from "./core/differences.ts";
import { isReport, type Report } from "./core/report.ts";
import type { Contact } from "./status.ts";

/** How long answers are waited for. */
export const ANSWER_TIMEOUT_MS = 1_000;

/** What one round has found. */
export interface Round {
  /** The local report comes first. */
  readonly reports: readonly Report[];
  readonly contacts: ReadonlyMap<string, Contact>;
}

/** Runs polling rounds and tracks each member's last response. */
export class Survey {
  readonly #clock: Clock;
  readonly #differences: Differences;
  #lastResponseMs = new Map<string, number>();

  /** @param ordered See {@link Differences}. */
  constructor(clock: Clock, ordered: boolean) {
    this.#clock = clock;
    this.#differences = new Differences(ordered);
  }

  /** Never rejects: an error, a timeout or an invalid report counts as no response. */
  async round<M extends { readonly name: string }>(
    own: Report,
    others: readonly M[],
    ask: (member: M) => Promise<unknown>,
  ): Promise<Round> {
    const beganMs = this.#clock.now();
    const late = Promise.withResolvers<void>();
    const cancel = this.#clock.setTimer(ANSWER_TIMEOUT_MS, late.resolve);
    const answers = await Promise.all(others.map(async (member) => {
      const answer = await Promise.race([ask(member).catch(() => {}), late.promise]);
      if (!isReport(answer) || answer.name !== member.name) return [];
      return { ...answer, outline: answer.outline ?? own.outline };
    }));
    cancel();
    const reports = [own, ...answers.flat()];
    const byName = new Map(reports.map((report) => [report.name, report]));
    const differences = this.#differences.compare(reports, beganMs);
    const nowMs = this.#clock.now();
    const before = this.#lastResponseMs;
    this.#lastResponseMs = new Map();
    const contacts = new Map<string, Contact>();
    for (const { name } of [own, ...others]) {
      const says = byName.get(name)?.says;
      const lastResponseMs = says === undefined ? before.get(name) : nowMs;
      if (lastResponseMs !== undefined) this.#lastResponseMs.set(name, lastResponseMs);
      contacts.set(name, {
        answers: says !== undefined,
        lastContactMs: lastResponseMs === undefined
          ? undefined
          : Math.round(nowMs - lastResponseMs),
        says,
        differs: differences.get(name),
      });
    }
    return { reports, contacts };
  }
}
