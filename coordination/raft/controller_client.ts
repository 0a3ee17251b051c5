import type { Rpc } from "../../transport/rpc/rpc.ts";
import type { Controller } from "../controller/controller.ts";
import type { ControllerAnswer, ControllerQuestion } from "../controller/messages.ts";

/** Timeout of all requests except renewals. */
const PATIENCE_MS = 5_000;

/** Sends requests to the controller, following redirects. */
export class ControllerLine {
  readonly #asking: Rpc;
  readonly #own: () => Pick<Controller, "answer"> | undefined;
  readonly #leaseMs: number;
  #hint: string | undefined;

  constructor(asking: Rpc, own: () => Pick<Controller, "answer"> | undefined, leaseMs: number) {
    this.#asking = asking;
    this.#own = own;
    this.#leaseMs = leaseMs;
  }

  /**
   * Suggests a member that knows the leader. Needed after an address change, when the leader cannot
   * reach this member.
   */
  hint(addr: string): void {
    this.#hint = addr;
  }

  /** Returns `undefined` if there is no response. */
  async ask(question: ControllerQuestion): Promise<ControllerAnswer | undefined> {
    let answer: ControllerAnswer | undefined = await this.#own()?.answer(question);
    let hint = this.#hint;
    this.#hint = undefined;
    for (let hops = 0; hops < 4 && (answer?.type ?? "notController") === "notController"; hops++) {
      const addr = answer?.type === "notController" ? answer.addr : undefined;
      if (addr === undefined && hint === undefined) break;
      answer = await this.askAt(addr ?? hint!, question);
      if (addr === undefined) hint = undefined;
    }
    return answer;
  }

  /** Sends to one address, without following redirects. */
  async askAt(addr: string, question: ControllerQuestion): Promise<ControllerAnswer | undefined> {
    try {
      const timeoutMs = question.type === "renew" ? this.#leaseMs / 2 : PATIENCE_MS;
      return await this.#asking.request(addr, question, { timeoutMs }) as ControllerAnswer;
    } catch {
      return undefined;
    }
  }
}
