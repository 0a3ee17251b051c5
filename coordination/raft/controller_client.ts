import type { Rpc } from "../../transport/rpc/rpc.ts";
import type { Controller } from "../controller/controller.ts";
import type { ControllerAnswer, ControllerQuestion } from "../controller/messages.ts";

/** How long an answer may take, unless the question is when it lives. */
const PATIENCE_MS = 5_000;

/** Asks the member that decides, wherever it is by now. */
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

  /** A member that hears the leader is here: for one whose own address has changed, whom the leader cannot reach. */
  hint(addr: string): void {
    this.#hint = addr;
  }

  /** `undefined`: nobody answered. */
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

  /** Asks one member, whoever it is. */
  async askAt(addr: string, question: ControllerQuestion): Promise<ControllerAnswer | undefined> {
    try {
      const timeoutMs = question.type === "renew" ? this.#leaseMs / 2 : PATIENCE_MS;
      return await this.#asking.request(addr, question, { timeoutMs }) as ControllerAnswer;
    } catch {
      return undefined;
    }
  }
}
