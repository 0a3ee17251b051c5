/**
 * Recovers the tasks of workers that have stopped, in the partitions that this member leads.
 *
 * @module
 */
import { hasSessionEnded, type State } from "../../coordination/core/state.ts";
import { pauseAtMost } from "../../kit/pause.ts";
import type { StoreContext } from "../../store/client/member.ts";
import type { Command } from "./core/commands.ts";
import type { PartitionQueues } from "./core/partition_queues.ts";
import { verifyClaims } from "./inherited_claims.ts";
import { sendCommand } from "./send.ts";

const RETRY_MS = 50;

interface Led {
  readonly partition: number;
  readonly queues: PartitionQueues;
  readonly isCurrent: () => boolean;
  /** `session queue` of each recovery in flight. */
  readonly recovering: Set<string>;
}

/** See the module. */
export class Recovery {
  readonly #context: StoreContext;
  readonly #signal: AbortSignal;
  readonly #led = new Map<number, Led>();
  #members: State["members"] | undefined;

  /** @param signal Aborts when the member has closed. */
  constructor(context: StoreContext, signal: AbortSignal) {
    this.#context = context;
    this.#signal = signal;
    context.watchers.subscribe(() => this.#checkMembers(), () => {});
  }

  /** Takes over the claims of a partition whose tasks have been loaded. */
  add(partition: number, queues: PartitionQueues, isCurrent: () => boolean): void {
    const led = { partition, queues, isCurrent, recovering: new Set<string>() };
    const signal = this.#signal;
    this.#led.set(partition, led);
    for (const [queue, index] of queues.indexes) {
      for (const session of index.active.keys()) {
        void verifyClaims(this.#context, { partition, index, session, isCurrent, signal });
      }
      this.#recover(led, queue);
    }
  }

  delete(partition: number): void {
    this.#led.delete(partition);
  }

  /** Call after each command. */
  executed(partition: number, command: Command): void {
    const led = this.#led.get(partition);
    if (led && command.type === "claim" && hasSessionEnded(this.#context.state, command.session)) {
      this.#context.defer(() => this.#recover(led, command.queue));
    }
  }

  #checkMembers(): void {
    if (this.#members === (this.#members = this.#context.state.members)) return;
    for (const led of this.#led.values()) {
      for (const queue of led.queues.indexes.keys()) this.#recover(led, queue);
    }
  }

  #recover(led: Led, queue: string): void {
    const context = this.#context;
    const activeOf = () => led.queues.indexes.get(queue)?.active;
    for (const session of activeOf()?.keys() ?? []) {
      const id = `${session} ${queue}`;
      if (!hasSessionEnded(context.state, session) || led.recovering.has(id)) continue;
      led.recovering.add(id);
      void (async () => {
        while (led.isCurrent() && activeOf()?.has(session)) {
          await sendCommand(context, led.partition, { type: "recover", queue, session })
            .catch(() => pauseAtMost(context.clock, RETRY_MS, this.#signal));
        }
        led.recovering.delete(id);
      })();
    }
  }
}
