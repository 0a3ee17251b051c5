import type { MemberContext } from "../coordination/member_context.ts";
import type { Ask, Question } from "./messages.ts";

/** The context knows it, too: it loads this folder for a member that is asked and has not used it. */
export const TOPIC = "jobs";

/** Asks members by their sessions. A question ends with the session that it went to, without waiting for a timeout. */
export class Line {
  readonly #context: MemberContext;
  readonly #answer: (question: Question) => Promise<unknown>;
  readonly #open = new Map<number, Set<(answer: null) => void>>();

  /** @param answer Answers what this member asks itself. */
  constructor(context: MemberContext, answer: (question: Question) => Promise<unknown>) {
    this.#context = context;
    this.#answer = answer;
  }

  /** Whether a session has ended for certain. One that is newer than the state here has not. */
  isOver(session: number): boolean {
    return session <= this.#context.state.version && this.#addrOf(session) === undefined;
  }

  readonly ask: Ask = <T>(session: number, question: Question) =>
    new Promise<T | null>((resolve) => {
      const { local, rpc } = this.#context;
      const addr = this.#addrOf(session);
      if (addr === undefined) return resolve(null);
      const open = this.#open.get(session) ?? new Set();
      this.#open.set(session, open.add(resolve));
      const settle = (answer: unknown) => {
        open.delete(resolve);
        resolve(answer as T | null);
      };
      const asked = session === local.session
        ? this.#answer(question)
        : rpc.request(addr, TOPIC, question);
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
    return this.#context.state.members.find(({ session }) => session?.number === number)?.addr;
  }
}
