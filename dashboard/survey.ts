/**
 * Asks all members what they see.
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
  /** The own one first. */
  readonly reports: readonly Report[];
  readonly contacts: ReadonlyMap<string, Contact>;
}

/** Asks round after round, and remembers who answered when. */
export class Survey {
  readonly #clock: Clock;
  readonly #differences: Differences;
  #heardMs = new Map<string, number>();

  /** @param ordered See {@link Differences}. */
  constructor(clock: Clock, ordered: boolean) {
    this.#clock = clock;
    this.#differences = new Differences(ordered);
  }

  /** Never rejects: who fails, is late, or says something that is not its report has not answered. */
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
    const differences = this.#differences.look(reports, beganMs);
    const nowMs = this.#clock.now();
    const before = this.#heardMs;
    this.#heardMs = new Map();
    const contacts = new Map<string, Contact>();
    for (const { name } of [own, ...others]) {
      const says = byName.get(name)?.says;
      const heardMs = says === undefined ? before.get(name) : nowMs;
      if (heardMs !== undefined) this.#heardMs.set(name, heardMs);
      contacts.set(name, {
        answers: says !== undefined,
        lastContactMs: heardMs === undefined ? undefined : Math.round(nowMs - heardMs),
        says,
        differs: differences.get(name),
      });
    }
    return { reports, contacts };
  }
}
