import { isGrouped } from "../core/keys.ts";
import type { Done } from "../core/operation.ts";
import type { Call } from "./call.ts";
import type { SendWindow } from "./window.ts";

/** A larger result is acknowledged, so that replicas need not keep it for a retry. */
const LARGE_RESULT_LENGTH = 1_024;

/** The large results that replicas keep until a later write of this process acknowledges them. */
export class LargeResults {
  /** The sequence number of each partition's last one. */
  readonly #sequences = new Map<number, number>();

  get isEmpty(): boolean {
    return this.#sequences.size === 0;
  }

  /** Notes a write's result, if it is large. */
  add({ operation, partition, sequence }: Call, { result }: Done): void {
    const length = (result === undefined ? operation.text : result)?.length ?? 0;
    // The response to a queue's call is mostly data that its stored result lacks.
    if (length > LARGE_RESULT_LENGTH && (operation.type !== "call" || !isGrouped(operation.key))) {
      this.#sequences.set(partition, sequence);
    }
  }

  /** Yields the partitions whose next write would acknowledge their result, and forgets each. */
  *takeDue(writes: Pick<SendWindow, "oldest">, mayWrite: () => boolean): Generator<number> {
    for (const [partition, sequence] of this.#sequences) {
      if (writes.oldest(partition) <= sequence || !mayWrite()) continue;
      this.#sequences.delete(partition);
      yield partition;
    }
  }
}
