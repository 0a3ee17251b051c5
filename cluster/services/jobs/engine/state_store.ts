import { JOBS_GROUP } from "../../../store/core/keys.ts";
import { type DataContext, isStored } from "../../../store/partition_data.ts";
import type { PartitionData } from "../../../store/partition_data.ts";
import { RECORD } from "./codec.ts";
import { slicesOf } from "./slices.ts";
import type { Saved } from "../core/grant.ts";

/** How long a lazy deletion waits for another write to join. */
const DELETE_DELAY_MS = 250;

/** Options of {@link StateStore}. */
export interface StateStoreOptions {
  readonly context: DataContext;
  readonly partition: number;
  readonly epoch: number;
  /** Called when a write was rejected or its outcome is unknown. Nothing more is written. */
  readonly failed: (why: string) => void;
}

/**
 * Persists the locks, singletons and jobs of one partition. Saves with no `await` between them
 * are committed together, and are one atomic write unless {@link slicesOf} splits them.
 */
export class StateStore {
  readonly #options: StateStoreOptions;
  readonly #uncommitted = new Map<string, Promise<boolean>>();
  #data: PartitionData | undefined;
  #batch: Map<string, unknown> | undefined;
  #latest: Promise<boolean> = Promise.resolve(true);
  /** The last write that was split. The next must not overtake its slices. */
  #sliced: Promise<unknown> | undefined;
  readonly #lazyDeletes: string[] = [];
  #cancel: (() => void) | undefined;
  #deleteByMs = 0;
  #isClosed = false;

  constructor(options: StateStoreOptions) {
    this.#options = options;
  }

  /** Whether new locks, claims and jobs must be refused. A write is never refused for room, as that would stop the clean-up too. */
  get isFull(): boolean {
    return this.#data?.isFull(JOBS_GROUP) === true;
  }

  /**
   * The stored state, or `undefined` if it cannot be read now. Reading does not create a
   * partition's data.
   */
  async read(): Promise<Saved | undefined> {
    const { context, partition, epoch } = this.#options;
    if (!isStored(context.state, partition)) return new Map();
    const data = this.#data = await context.data.lead(partition, epoch);
    if (data === undefined || !await data.settled()) return undefined;
    return new Map(
      data.entries(JOBS_GROUP).map(([key, text]) => [key, RECORD.decode(JSON.parse(text))]),
    );
  }

  /** `undefined` deletes. */
  save(key: string, value: unknown): void {
    if (this.#batch === undefined) {
      this.#latest = this.#write(this.#batch = new Map());
      this.#latest.catch(this.#options.context.fail);
    }
    for (const one of this.#lazyDeletes.splice(0)) this.#batch.set(one, undefined);
    this.#batch.set(key, value);
    this.#uncommitted.set(key, this.#latest);
  }

  /** Deletes with the next write, so that a lock costs one write instead of two. */
  deleteLazily(key: string): void {
    if (this.#lazyDeletes.push(key) === 1) {
      this.#deleteByMs = this.#options.context.clock.now() + DELETE_DELAY_MS;
    }
    if (this.#cancel === undefined) this.#flushDeletes();
  }

  /** Resolves to whether the latest save of a key, or by default every save, was committed. */
  committed(key?: string): Promise<boolean> | true {
    return key === undefined ? this.#latest : this.#uncommitted.get(key) ?? true;
  }

  /** Writes nothing more. */
  close(): void {
    this.#isClosed = true;
    this.#cancel?.();
  }

  #flushDeletes(): void {
    this.#cancel = undefined;
    if (this.#lazyDeletes.length === 0) return;
    const { clock } = this.#options.context;
    const leftMs = this.#deleteByMs - clock.now();
    if (leftMs < 1) this.save(this.#lazyDeletes.pop()!, undefined);
    else this.#cancel = clock.setTimer(leftMs, () => this.#flushDeletes());
  }

  async #write(batch: ReadonlyMap<string, unknown>): Promise<boolean> {
    const { context, partition, epoch, failed } = this.#options;
    // Replication batches by turn already, so waiting a turn here too would miss its next batch.
    await undefined;
    this.#data ??= await context.data.lead(partition, epoch);
    if (this.#sliced !== undefined) await this.#sliced;
    const own = this.#latest;
    this.#batch = undefined;
    const slices = slicesOf(
      [...batch].map((
        [key, value],
      ) => [JOBS_GROUP + key, JSON.stringify(RECORD.encode(value)) ?? null]),
    );
    this.#sliced = slices.length > 1 ? own : undefined;
    for (const slice of slices) {
      if (this.#isClosed) return false;
      const appended = this.#data?.append(slice) ?? "elsewhere";
      if (typeof appended === "string" || !await appended) {
        this.close();
        failed(typeof appended === "string" ? appended : "elsewhere");
        return false;
      }
    }
    for (const key of batch.keys()) {
      if (this.#uncommitted.get(key) === own) this.#uncommitted.delete(key);
    }
    return true;
  }
}
