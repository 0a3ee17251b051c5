/**
 * RPC to the controller that is named in etcd.
 *
 * @module
 */
import { within } from "./client/pause.ts";
import type { Clock } from "../../kit/clock.ts";
import type { ControllerAnswer, ControllerQuestion } from "../controller/messages.ts";
import type { Rpc } from "../../transport/rpc/rpc.ts";
import type { Holder } from "./controller_key.ts";
import type { Election } from "./election.ts";

/**
 * A request addressed to one term, since the address may by now belong to another cluster's
 * controller.
 */
export interface HolderQuestion {
  readonly type: "controller";
  readonly holder: string;
  readonly question: ControllerQuestion;
}

/** Options of {@link Line}. */
export interface LineOptions {
  readonly asking: Rpc;
  readonly election: Election;
  readonly clock: Clock;
  readonly leaseMs: number;
}

/** Sends and receives controller requests. */
export class Line {
  readonly #options: LineOptions;
  #reachedMs = -Infinity;
  #failure: { readonly holder: Holder; readonly error: unknown } | undefined;

  constructor(options: LineOptions) {
    this.#options = options;
  }

  /** When a controller last answered anything. */
  get reachedMs(): number {
    return this.#reachedMs;
  }

  /** Why the controller is unreachable, once a later heartbeat has shown that it is alive. */
  get error(): unknown {
    const { holder } = this.#options.election;
    const failure = this.#failure;
    if (holder === undefined || failure?.holder.id !== holder.id) return undefined;
    return holder.beat > failure.holder.beat ? failure.error : undefined;
  }

  /** Returns `undefined` if there is no response. */
  async ask(question: ControllerQuestion): Promise<ControllerAnswer | undefined> {
    const { asking, election: { holder, term }, clock, leaseMs } = this.#options;
    if (holder === undefined) return undefined;
    const sent: HolderQuestion = { type: "controller", holder: holder.id, question };
    const timeoutMs = question.type === "command" ? leaseMs : leaseMs / 2;
    try {
      const answer = holder.id === term?.key.holder.id
        ? await within(clock, timeoutMs, this.answer(sent))
        : await asking.request(holder.addr, sent, { timeoutMs }) as ControllerAnswer;
      this.#reachedMs = clock.now();
      this.#failure = undefined;
      return answer;
    } catch (error) {
      const first = this.#failure?.holder.id === holder.id ? this.#failure.holder : holder;
      this.#failure = { holder: first, error };
      return undefined;
    }
  }

  /** Ignores the address, since etcd has the current one. */
  askAt(_addr: string, question: ControllerQuestion): Promise<ControllerAnswer | undefined> {
    return this.ask(question);
  }

  /** Returns `undefined` if the request is for another term. */
  async answer({ holder, question }: HolderQuestion): Promise<ControllerAnswer | undefined> {
    const { term } = this.#options.election;
    return term?.key.holder.id === holder ? await term?.answer(question) : undefined;
  }
}
