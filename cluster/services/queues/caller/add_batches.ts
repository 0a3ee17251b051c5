/**
 * Merges consecutive adds with generated ids and the same key into one command. They then share a
 * request, a log entry and a deduplication record.
 *
 * @module
 */
import type { CallSettings } from "../../../store/caller/call.ts";
import type { RequestContext } from "../../../store/caller/member.ts";
import type { CallStats } from "../../../store/stats.ts";
import type { Add, AddRefusal } from "../core/commands.ts";
import { sendCommand } from "./send.ts";
import type { ComponentKey } from "../../../coordination/components.ts";

const ADD_BATCHES: ComponentKey<AddBatches> = { name: "add batches" };

/** A batch must be small, since its leader checks the memory budget only once for all its tasks. */
const MAX_BATCH_LENGTH = 16 * 1024;
const MAX_BATCH_TASKS = 64;

/** The refusal or `null` for each task of a batch. The whole is `null` if all were added. */
type Refusals = readonly (AddRefusal | null)[] | null;

interface Batch {
  readonly partition: number;
  readonly key: string | undefined;
  readonly stats: CallStats;
  readonly adds: Add[];
  readonly outcome: PromiseWithResolvers<Refusals>;
  length: number;
}

/** Returns the one instance of a member or client, which is created on first use. */
export function addBatchesOf(context: RequestContext): AddBatches {
  return context.components.get(ADD_BATCHES, () => new AddBatches(context));
}

/** Collects consecutive adds, and sends them as one command. */
export class AddBatches {
  readonly #context: RequestContext;
  #open: Batch | undefined;

  constructor(context: RequestContext) {
    this.#context = context;
  }

  /** Adds a task as part of a batch, and resolves once it is committed or refused. */
  add(partition: number, add: Add, stats: CallStats, key?: string): Promise<AddRefusal | null> {
    if (this.#open !== undefined && !fits(this.#open, partition, add, key)) this.flush();
    if (this.#open === undefined) {
      this.#open = { partition, key, stats, adds: [], outcome: Promise.withResolvers(), length: 0 };
      this.#context.pacer.batch(this.flush);
    }
    const index = this.#open.adds.push(add) - 1;
    this.#open.length += add.data.length;
    return this.#open.outcome.promise.then((refusals) => refusals?.[index] ?? null);
  }

  /** Adds a task in a command of its own, as one with a chosen id or a signal needs. */
  async addAlone(partition: number, add: Add, settings: CallSettings): Promise<AddRefusal | null> {
    this.flush();
    return JSON.parse(await sendCommand(this.#context, partition, add, settings) ?? "null");
  }

  /** Sends the open batch, so that a later call does not overtake it. */
  readonly flush = (): void => {
    const batch = this.#open;
    this.#open = undefined;
    batch?.outcome.resolve(this.#send(batch));
  };

  async #send({ partition, key, adds, stats }: Batch): Promise<Refusals> {
    const { queue, delayMs, attempts, backoffMs, priority } = adds[0]!;
    const command = {
      type: "addBatch",
      queue,
      names: adds.map(({ name }) => name),
      delayMs,
      attempts,
      backoffMs,
      priority,
      data: adds.map(({ data }) => data),
    } as const;
    const settings = { stats, count: adds.length, isOrdered: key !== undefined };
    return JSON.parse(await sendCommand(this.#context, partition, command, settings) ?? "null");
  }
}

function fits(batch: Batch, partition: number, add: Add, key: string | undefined): boolean {
  const first = batch.adds[0]!;
  return batch.partition === partition && batch.length + add.data.length <= MAX_BATCH_LENGTH &&
    batch.key === key && batch.adds.length < MAX_BATCH_TASKS &&
    first.queue === add.queue && first.delayMs === add.delayMs && first.attempts === add.attempts &&
    first.backoffMs === add.backoffMs && first.priority === add.priority;
}
