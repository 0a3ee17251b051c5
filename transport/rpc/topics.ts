import { NoResponseError } from "./rpc.ts";

/** A question to one part of another member. */
interface TopicQuestion {
  readonly topic: string;
  readonly question: unknown;
}

/** Whether {@link Topics.request} sent it. */
export function isTopicRequest(question: unknown): question is TopicQuestion {
  return typeof (question as TopicQuestion | undefined)?.topic === "string";
}

/** Questions between the like parts of two members, by the name of what they are about. */
export class Topics {
  readonly #ask: (addr: string, question: TopicQuestion) => Promise<unknown>;
  readonly #answers = new Map<string, (question: unknown) => unknown>();

  constructor(ask: (addr: string, question: TopicQuestion) => Promise<unknown>) {
    this.#ask = ask;
  }

  /** Answers a topic from now on, with plain data that is not `undefined`. */
  serve(topic: string, answer: (question: unknown) => unknown): void {
    this.#answers.set(topic, answer);
  }

  /** Asks the member at an address. @throws {Error} When it does not serve the topic, or does not answer within two leases. */
  request(addr: string, topic: string, question: unknown): Promise<unknown> {
    return this.#ask(addr, { topic, question });
  }

  /** Answers another member. */
  async handle({ topic, question }: TopicQuestion): Promise<unknown> {
    const answer = this.#answers.get(topic);
    if (answer === undefined) throw new NoResponseError(`nothing here serves ${topic}`);
    return await answer(question);
  }
}
