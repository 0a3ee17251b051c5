import type { RequestOrder } from "../../../../kit/pure/request_order.ts";
import type { ClusterError } from "../../../coordination/errors.ts";
import type { WorkerCommand } from "../worker/worker_host.ts";

/**
 * Numbers the commands of a client's workers, for the leaders' deduplication. A claim whose outcome is
 * unknown keeps its number until its `cancel` has used that up.
 */
export class CommandOrder {
  readonly #sender: string;
  /** The numbers that leaders must still accept, lowest first, by partition and then by claim or number. */
  readonly #open = new Map<number, Map<string | number, number>>();
  #lastSequence = 0;

  constructor(clientId: string) {
    // The client's operations have numbers of their own in the same tables.
    this.#sender = `${clientId} workers`;
  }

  /** @param send Gets the command's order, and the lowest number that is open in its partition. */
  async run<T>(
    partition: number,
    command: WorkerCommand,
    send: (order: RequestOrder, oldest: number) => Promise<T>,
  ): Promise<T> {
    const open = this.#open.get(partition) ?? new Map<string | number, number>();
    const claim = "session" in command ? `${command.session} ${command.id}` : undefined;
    const sequence = (claim && open.get(claim)) || ++this.#lastSequence;
    this.#open.set(partition, open.set(claim ?? sequence, sequence));
    let isOpen = false;
    try {
      return await send([this.#sender, sequence], open.values().next().value!);
    } catch (error) {
      isOpen = command.type === "cancel" ||
        (command.type === "claim" && (error as ClusterError).outcome === "unknown");
      throw error;
    } finally {
      if (!isOpen) open.delete(claim ?? sequence);
    }
  }
}
