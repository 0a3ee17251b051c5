import type { DataContext } from "../store/partition_data.ts";
import { groupOf, type PartitionData } from "../store/partition_data.ts";
import type { Saved } from "./core/grant.ts";

const GROUP = groupOf("jobs");
/** So long a deletion waits for a change to travel with. */
const FORGET_MS = 250;

/** Options of {@link Ledger}. */
export interface LedgerOptions {
  readonly context: DataContext;
  readonly partition: number;
  readonly reign: number;
  /** A change was refused, or nobody knows what became of it. Nothing more is written. */
  readonly failed: (why: string) => void;
}

/** What the leader of a partition stores of locks, duties and jobs. The saves of one turn of the event loop are one change. */
export class Ledger {
  readonly #options: LedgerOptions;
  readonly #unconfirmed = new Map<string, Promise<boolean>>();
  #data: PartitionData | undefined;
  #batch: Map<string, unknown> | undefined;
  #latest: Promise<boolean> = Promise.resolve(true);
  readonly #forgotten: string[] = [];
  #cancel: (() => void) | undefined;
  #isClosed = false;

  constructor(options: LedgerOptions) {
    this.#options = options;
  }

  /** Whether only deleting works. */
  get isFull(): boolean {
    return this.#data?.isFull === true;
  }

  /** What was stored so far; `undefined`: it cannot be read here now. A partition without data stays one. */
  async read(): Promise<Saved | undefined> {
    const { context, partition, reign } = this.#options;
    if (!context.data.isStored(partition)) return new Map();
    const data = this.#data = await context.data.lead(partition, reign);
    if (data === undefined || !await data.settled()) return undefined;
    return new Map(data.entries(GROUP).map(([key, text]) => [key, JSON.parse(text)]));
  }

  /** `undefined` deletes. */
  save(key: string, value: unknown): void {
    if (this.#batch === undefined) this.#latest = this.#write(this.#batch = new Map());
    for (const one of this.#forgotten.splice(0)) this.#batch.set(one, undefined);
    this.#batch.set(key, value);
    this.#unconfirmed.set(key, this.#latest);
  }

  /** Deletes with the next change: so a lock costs one change, not two. */
  forget(key: string): void {
    this.#forgotten.push(key);
    this.#cancel ??= this.#options.context.clock.setTimer(FORGET_MS, () => {
      this.#cancel = undefined;
      if (this.#forgotten.length > 0) this.save(this.#forgotten.pop()!, undefined);
    });
  }

  /** Whether all holders got the latest save of a key, or without a key all saves. */
  confirmed(key?: string): Promise<boolean> | true {
    return key === undefined ? this.#latest : this.#unconfirmed.get(key) ?? true;
  }

  /** Writes nothing more. */
  close(): void {
    this.#isClosed = true;
    this.#cancel?.();
  }

  async #write(batch: ReadonlyMap<string, unknown>): Promise<boolean> {
    const { context, partition, reign, failed } = this.#options;
    await new Promise<void>((resolve) => context.defer(resolve));
    this.#data ??= await context.data.lead(partition, reign);
    const own = this.#latest;
    this.#batch = undefined;
    if (this.#isClosed) return false;
    const appended = this.#data?.append(
      [...batch].map(([key, value]) => [GROUP + key, JSON.stringify(value) ?? null]),
    ) ?? "elsewhere";
    if (typeof appended === "string" || !await appended) {
      this.close();
      failed(typeof appended === "string" ? appended : "elsewhere");
      return false;
    }
    for (const key of batch.keys()) {
      if (this.#unconfirmed.get(key) === own) this.#unconfirmed.delete(key);
    }
    return true;
  }
}
