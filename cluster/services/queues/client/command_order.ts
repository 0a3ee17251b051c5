import type { RequestOrder } from "../../../../kit/pure/request_order.ts";
import type { ClusterError } from "../../../coordination/errors.ts";
import type { WorkerCommand } from "../worker/worker_host.ts";

/**
 * Numbers the commands of a client's workers, so that a leader executes each at most once. If a
 * claim request's outcome is unknown, its `cancel` gets the same number. A copy of the request that
 * arrives after the cancel is then a duplicate, and claims nothing.
 */
export class CommandOrder {
  readonly #sender: string;
  /**
   * The sequence numbers that leaders must still accept, for each partition and lowest first. The
   * key of a claim or cancel is its session and id, and that of any other command is its number.
   */
  readonly #open = new Map<number, Map<string | number, number>>();
  #lastSequence = 0;

  constructor(clientId: string) {
    // The client's store operations are numbered separately, so the workers need another sender
    // name.
    this.#sender = `${clientId} workers`;
  }

  /**
   * Sends a command under its sequence number.
   *
   * @param send Gets the command's order, and the lowest number that is open in its partition.
   */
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
