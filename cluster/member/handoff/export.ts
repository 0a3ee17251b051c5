import { callGuarded } from "../../../kit/guard.ts";
import { callbackAbortController } from "../../coordination/callback_signal.ts";
import { detached } from "../../../kit/context.ts";
import type { Clock } from "../../../kit/clock.ts";
import type { Logger } from "../../../kit/logger.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import type { PartitionId } from "../../coordination/placement/mod.ts";
import { checksumOf, type Page, type WireEntry, wireOf } from "./entries.ts";
import type { RateLimiter } from "./rate_limiter.ts";
import type { DataEntry, DataProvider } from "./provider.ts";

/** Options of {@link Export}. */
export interface ExportOptions {
  readonly provider: DataProvider;
  readonly partition: number;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly rateLimiter: RateLimiter;
  /** After this time a page is sent even if it is not full. */
  readonly pageMs: number;
}

/** The approximate page size. Other requests queue behind a page. */
const PAGE_BYTES = 256 * 1024;
/** The overhead per entry. */
const ENTRY_BYTES = 16;
/** An export that yields nothing for this long fails. */
const STALL_TIMEOUT_MS = 60_000;
/** Shorter delays are skipped, because a timer would cost more than the entry. */
const MIN_DELAY_MS = 10;

/** An entry with its send time from the rate limiter. */
interface Ready {
  readonly wire: WireEntry;
  readonly bytes: number;
  readonly atMs: number;
}

/** One pass through the application's `export()` for one receiver, in numbered pages. */
export class Export {
  readonly #options: ExportOptions;
  readonly #abort: AbortController;
  #iterator: Iterator<DataEntry> | AsyncIterator<DataEntry> | undefined;
  #next: Promise<IteratorResult<DataEntry>> | undefined;
  #nextSinceMs = 0;
  #ready: Ready | undefined;
  #number = -1;
  #page: Promise<Page> | undefined;
  /** The next page, read while the current one is in flight. */
  #prefetched: Promise<Page> | undefined;
  #done = false;
  #checksum = 0;
  /** What was read so far. */
  readonly read: { bytes: number; entries: number } = { bytes: 0, entries: 0 };

  constructor(options: ExportOptions) {
    this.#options = options;
    this.#abort = callbackAbortController(options.logger, options.partition);
  }

  /** The next page, or the last one again; `undefined`: it is neither. @throws What the user's `export()` throws. */
  page(number: number): Promise<Page> | undefined {
    if (number === this.#number) return this.#page;
    if (number !== this.#number + 1 || (number > 0 && this.#prefetched === undefined)) {
      return undefined;
    }
    this.#number = number;
    const page = this.#page = this.#prefetched ?? detached(() => this.#collect());
    this.#prefetched = undefined;
    page.then(({ isLast }) => {
      if (isLast) return;
      this.#prefetched = detached(() => this.#collect());
      this.#prefetched.catch(() => {}); // reported when the page is requested
    }, () => {});
    return page;
  }

  /** Cancels the export. */
  end(): void {
    if (this.#abort.signal.aborted || this.#done) return;
    this.#abort.abort(new Error("The partition transfer was cancelled"));
    const { logger, partition } = this.#options;
    callGuarded(
      () => detached(() => this.#iterator?.return?.()),
      (error) => logger.warn("export() failed while it was being cancelled", { partition, error }),
    );
  }

  async #collect(): Promise<Page> {
    const { clock, pageMs } = this.#options;
    const dueMs = clock.now() + pageMs;
    const late = Promise.withResolvers<"late">();
    const cancel = clock.setTimer(pageMs, () => late.resolve("late"));
    const entries: WireEntry[] = [];
    try {
      for (let bytes = 0; bytes < PAGE_BYTES && !this.#abort.signal.aborted;) {
        this.#ready ??= await this.#take(late.promise);
        if (this.#ready === undefined) break;
        const { atMs, wire } = this.#ready;
        const waitMs = Math.min(atMs, dueMs) - clock.now();
        if (waitMs > MIN_DELAY_MS) {
          await pause(clock, waitMs);
        }
        if (atMs > dueMs) break;
        entries.push(wire);
        this.read.entries++;
        this.read.bytes += this.#ready.bytes;
        bytes += this.#ready.bytes + ENTRY_BYTES;
        this.#ready = undefined;
      }
    } finally {
      cancel();
    }
    this.#checksum = checksumOf(entries, this.#checksum);
    return { type: "page", entries, isLast: this.#done, checksum: this.#checksum };
  }

  /** @returns `undefined` at the end, or when it is `late`. */
  async #take(late: Promise<"late">): Promise<Ready | undefined> {
    const { clock, rateLimiter } = this.#options;
    if (this.#next === undefined) {
      this.#iterator ??= this.#begin();
      this.#nextSinceMs = clock.now();
      this.#next = Promise.resolve(this.#iterator.next());
      this.#next.catch(() => {}); // reported with the next page
    }
    const result = await Promise.race([this.#next, late]);
    if (result === "late") {
      if (clock.now() - this.#nextSinceMs < STALL_TIMEOUT_MS) return undefined;
      throw new Error(`export() yielded nothing for ${STALL_TIMEOUT_MS / 1_000} s`);
    }
    this.#next = undefined;
    if (result.done === true) {
      this.#done = true;
      return undefined;
    }
    const { wire, bytes } = wireOf(result.value);
    return { wire, bytes, atMs: rateLimiter.take(bytes, clock.now()) };
  }

  #begin(): Iterator<DataEntry> | AsyncIterator<DataEntry> {
    const { provider, partition } = this.#options;
    const { signal } = this.#abort;
    const entries = provider.export(partition as PartitionId, { signal }) as
      | Partial<Iterable<DataEntry> & AsyncIterable<DataEntry>>
      | undefined;
    const iterator = entries?.[Symbol.asyncIterator]?.() ?? entries?.[Symbol.iterator]?.();
    return iterator ?? {
      async next(): Promise<never> {
        await entries; // an `async export()` may reject
        throw new TypeError("export() returned nothing to loop over");
      },
    };
  }
}
