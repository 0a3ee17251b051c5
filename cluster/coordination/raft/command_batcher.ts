import { microtask } from "../../../kit/scheduling/microtask.ts";
import { COMMAND } from "../codec.ts";
import { type BatchedCommand, type Command, type Outcome, outdated } from "../core/commands.ts";

/** Keeps a batch far below the size limit of a log entry. */
const MAX_BATCH_LENGTH = 256 * 1024;

interface Pending extends PromiseWithResolvers<Outcome> {
  readonly command: BatchedCommand;
}

/** Whether a command may share its number with others. */
export function isBatchable(command: Command): command is BatchedCommand {
  return ["markInSync", "release", "store", "storeMany"].includes(command.type);
}

/**
 * Group commit: commands that arrive during a commit share the next log entry, so that members
 * process one new state for all of them.
 */
export class CommandBatcher {
  readonly #commit: (command: Command) => Promise<Outcome>;
  readonly #pending: Pending[] = [];

  constructor(commit: (command: Command) => Promise<Outcome>) {
    this.#commit = commit;
  }

  /** @throws {Error} When the outcome is unknown. */
  propose(command: BatchedCommand): Promise<Outcome> {
    const pending = { command, ...Promise.withResolvers<Outcome>() };
    if (this.#pending.push(pending) === 1) microtask(() => void this.#flush());
    return pending.promise;
  }

  async #flush(): Promise<void> {
    try {
      while (this.#pending.length > 0) {
        const commands = this.#nextBatch();
        const outcome = await this.#commit({ type: "batch", commands });
        this.#pending.splice(0, commands.length).forEach(({ resolve }, at) =>
          resolve(
            outcome.done && outcome.applied![at]
              ? { done: true, number: outcome.number }
              : outdated,
          )
        );
      }
    } catch (error) {
      // Members retry, so the queue must not outlive a failed commit.
      for (const { reject } of this.#pending.splice(0)) reject(error);
    }
  }

  #nextBatch(): readonly BatchedCommand[] {
    const commands: BatchedCommand[] = [];
    let length = 0;
    for (const { command } of this.#pending) {
      length += JSON.stringify(COMMAND.encode(command)).length;
      if (length > MAX_BATCH_LENGTH && commands.length > 0) break;
      commands.push(command);
    }
    return commands;
  }
}
