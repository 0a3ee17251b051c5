import { blankOf } from "../../../kit/pure/blank.ts";
import type { Callback } from "../../../transport/rpc/method.ts";
import { isRead, type Operation, type Result } from "../core/operation.ts";
import type { Call } from "./call.ts";
import { refusalAfter } from "./failures.ts";

/** Receives the outcomes of attempts. */
export interface AttemptOwner {
  receive(attempt: Attempt, result: Result): void;
  /** A repetition would fail in the same way. */
  giveUp(attempt: Attempt, cause: Error): void;
}

/** Whether an attempt without a response may have changed the data. */
export function writes({ type }: Operation): boolean {
  return !isRead(type) && type !== "reserve" && type !== "claim";
}

/** One request of a call. */
export class Attempt implements Callback<Result> {
  static readonly blank: object = /* @__PURE__ */ blankOf(this, undefined, {});
  readonly call: Call;
  readonly operation: Operation;
  readonly number: number;
  readonly #owner: AttemptOwner;

  constructor(owner: AttemptOwner, call: Call) {
    this.#owner = owner;
    this.call = call;
    this.operation = call.operation;
    this.number = ++call.attempts;
  }

  resolve(result: Result): void {
    this.#owner.receive(this, result);
  }

  reject(error: unknown): void {
    const refusal = refusalAfter(error);
    if (refusal === undefined) this.#owner.giveUp(this, error as Error);
    else this.resolve(refusal);
  }
}
