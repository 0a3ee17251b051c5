import type { RequestContext } from "../../../store/caller/member.ts";
import { addBatchesOf } from "./add_batches.ts";
import type { Add, Command, FailedPage, FoundTask, Query } from "../core/commands.ts";
import { queueCountersOf } from "./counters.ts";
import { addErrorOf } from "./responses.ts";
import { failedPage, sendCommand, sendQuery } from "./send.ts";

/** The settings of a call. */
export interface Settings {
  readonly signal?: AbortSignal | undefined;
}

/** The calls of queues that are operations of the store, for members and clients alike. */
export class QueueOperations {
  readonly #context: RequestContext;

  constructor(context: RequestContext) {
    this.#context = context;
  }

  /**
   * Adds a task, and resolves to its id.
   *
   * @param isGenerated Whether the id was generated, so that no other task can have it.
   */
  async add(
    partition: number,
    command: Add,
    id: string,
    key: string | undefined,
    isGenerated: boolean,
    settings?: Settings,
  ): Promise<string> {
    const context = this.#context;
    const { queue, onDuplicate } = command;
    const signal = settings?.signal;
    const stats = queueCountersOf(context).of(queue).adds;
    stats.count++;
    const isOrdered = key !== undefined || onDuplicate === "replace";
    const isBatched = isGenerated && onDuplicate !== "replace" && signal === undefined;
    const batches = addBatchesOf(context);
    const refusal =
      await (isBatched
        ? batches.add(partition, command, stats, key)
        : batches.addAlone(partition, command, { signal, stats, isOrdered }));
    if (refusal === null) return id;
    const error = addErrorOf(refusal, queue, id);
    stats.addFailure(error);
    throw error;
  }

  command(partition: number, command: Command, settings: Settings): Promise<string | null> {
    return sendCommand(this.afterAdds(), partition, command, settings);
  }

  /** Resolves to the results of the partitions that have tasks of the queue. */
  async query<Part>(query: Query, { signal }: Settings): Promise<readonly Part[]> {
    const context = this.afterAdds();
    const results = await Promise.all(
      context.state.partitions.map((_, partition) =>
        sendQuery<Part>(context, partition, query, signal)
      ),
    );
    return results.filter((result) => result !== undefined);
  }

  get(
    partition: number,
    queue: string,
    name: string,
    { signal }: Settings,
  ): Promise<FoundTask | undefined> {
    return sendQuery(this.afterAdds(), partition, { type: "get", queue, name }, signal);
  }

  failedPage(
    queue: string,
    partition: number,
    cursor: number,
    { signal }: Settings,
  ): Promise<FailedPage> {
    return failedPage(this.afterAdds(), queue, partition, cursor, signal);
  }

  /** Sends the open batch, so that no later call overtakes it. */
  protected afterAdds(): RequestContext {
    addBatchesOf(this.#context).flush();
    return this.#context;
  }
}
