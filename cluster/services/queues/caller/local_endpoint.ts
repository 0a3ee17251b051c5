import type { QueuePolicy } from "../../../coordination/core/state.ts";
import type { CallOptions } from "../../../../kit/calls.ts";
import type { StoreContext } from "../../../store/caller/member.ts";
import type { TaskOutcome } from "../core/commands.ts";
import { QueueOperations, type Settings } from "./operations.ts";
import { type Policies, policiesOf } from "./policies.ts";
import { outcomeOf } from "./results.ts";

/** Serves the calls that a member's application makes on its queues. */
export class QueueEndpoint extends QueueOperations {
  readonly #context: StoreContext;

  constructor(context: StoreContext) {
    super(context);
    this.#context = context;
  }

  outcome(
    task: Parameters<typeof outcomeOf>[1],
    maxWaitMs: number | undefined,
    { signal }: Required<CallOptions>,
  ): Promise<TaskOutcome> {
    return outcomeOf(this.#context, task, signal, maxWaitMs);
  }

  configure(...args: Parameters<Policies["commit"]>): Promise<number> {
    this.afterAdds();
    return policiesOf(this.#context).commit(...args);
  }

  async isPaused(queue: string, { signal }: Settings): Promise<boolean> {
    const context = this.#context;
    this.afterAdds();
    // This member's state may be behind. Once a command of its own has committed, it is current.
    await context.propose({ type: "advance", past: 0 }, signal);
    return policiesOf(context).recordOf(queue)?.paused === true;
  }

  declare(queue: string, policy: QueuePolicy): void {
    policiesOf(this.#context).declarations.declare(queue, policy);
  }

  forget(queue: string): void {
    this.afterAdds();
    policiesOf(this.#context).declarations.all.delete(queue);
  }
}
