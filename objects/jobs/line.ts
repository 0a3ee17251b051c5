import type { Engine } from "../../cluster/engine.ts";
import type { Ask, Question } from "./questions.ts";

/** The engine knows it, too: it loads this folder for a member that is asked and has not used it. */
export const TOPIC = "jobs";

/** Asks members by their sessions. A question ends with the session that it went to, without waiting for a timeout. */
export class Line {
  readonly #engine: Engine;
  readonly #answer: (question: Question) => Promise<unknown>;
  readonly #open = new Map<number, Set<(answer: null) => void>>();

  /** @param answer Answers what this member asks itself. */
  constructor(engine: Engine, answer: (question: Question) => Promise<unknown>) {
    this.#engine = engine;
    this.#answer = answer;
  }

  /** Whether a session has ended for certain. One that is newer than the state here has not. */
  isOver(session: number): boolean {
    return session <= this.#engine.seen.state.version && this.#addrOf(session) === undefined;
  }

  readonly ask: Ask = <T>(session: number, question: Question) =>
    new Promise<T | null>((resolve) => {
      const { strategy, topics } = this.#engine;
      const addr = this.#addrOf(session);
      if (addr === undefined) return resolve(null);
      const open = this.#open.get(session) ?? new Set();
      this.#open.set(session, open.add(resolve));
      const settle = (answer: unknown) => {
        open.delete(resolve);
        resolve(answer as T | null);
      };
      const asked = session === strategy.session
        ? this.#answer(question)
        : topics.ask(addr, TOPIC, question);
      asked.then(settle, () => settle(null));
    });

  /** The state of the cluster is another one. */
  update(): void {
    for (const [session, open] of this.#open) {
      if (!this.isOver(session)) continue;
      this.#open.delete(session);
      for (const resolve of open) resolve(null);
    }
  }

  #addrOf(number: number): string | undefined {
    return this.#engine.seen.state.members.find(({ session }) => session?.number === number)?.addr;
  }
}
