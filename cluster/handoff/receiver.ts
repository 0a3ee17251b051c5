/**
 * Gets the data of a partition from a member that has everything.
 *
 * @module
 */
import { abortable } from "../../kit/abortable.ts";
import type { Clock } from "../../kit/clock.ts";
import type { PartitionId } from "../../coordination/placement/mod.ts";
import { checksumOf, entryOf, type Page, type PageAnswer, type PageQuestion } from "./entries.ts";
import type { DataEntry, DataProvider } from "./provider.ts";

/** Options of {@link takePartition}. */
export interface TakingOptions {
  readonly provider: DataProvider;
  readonly partition: number;
  /** Who has everything, in the order in which they are to be asked. */
  readonly from: readonly string[];
  /** The own name. */
  readonly to: string;
  /** Of a state in which this member is to get the partition. */
  readonly version: number;
  /** Names an attempt: unique over all processes. */
  readonly attempt: () => string;
  readonly clock: Clock;
  /** A member that still has everything; `undefined`: it has not. */
  readonly find: (member: string) => Source | undefined;
  readonly ask: (addr: string, question: PageQuestion) => Promise<PageAnswer>;
  readonly signal: AbortSignal;
}

/** Where a member is that has everything. */
export interface Source {
  readonly addr: string;
  /** Whether the others hear it. */
  readonly live: boolean;
}

/** A question without an answer is asked again after so long, at most. */
const RETRY_MS = 250;
/** A member that lives but gives no answer for so long is passed over. */
const MOST_SILENT_MS = 30_000;
/** So often a member whose entries are still worked on is told to keep the rest. */
const KEEP_MS = 15_000;

/** Has a partition imported. @throws What the import throws, or why nobody could give all. */
export async function takePartition(options: TakingOptions): Promise<void> {
  const { provider, from, signal } = options;
  const partition = options.partition as PartitionId;
  let failure: unknown = new Error("Whoever had the partition is gone");
  for (const source of from) {
    if (options.find(source)?.live !== true) continue;
    await provider.remove(partition);
    signal.throwIfAborted();
    const pages = new Pages(source, options);
    try {
      await provider.import(partition, pages.entries(), { signal });
      signal.throwIfAborted();
      if (pages.isWhole) return;
      if (pages.failure === undefined) {
        throw new Error("import() returned before it had taken all entries: loop to their end");
      }
    } catch (error) {
      if (signal.aborted || pages.failure === undefined) throw error;
    } finally {
      pages.end();
    }
    failure = pages.failure;
  }
  throw failure;
}

/** The entries of one attempt. */
class Pages {
  readonly #options: TakingOptions;
  readonly #source: string;
  readonly #attempt: string;
  #cancelKeep: () => void = () => {};
  /** Whether all were taken. */
  isWhole = false;
  /** Why no more can come. */
  failure: Error | undefined;

  constructor(source: string, options: TakingOptions) {
    this.#options = options;
    this.#source = source;
    this.#attempt = options.attempt();
    this.#keep();
  }

  async *entries(): AsyncGenerator<DataEntry, void, void> {
    for (let number = 0, checksum = 0, isLast = false; !isLast; number++) {
      const page = await this.#page(number);
      checksum = checksumOf(page.entries, checksum);
      if (checksum !== page.checksum) throw this.#fail("sent other entries than arrived");
      for (const entry of page.entries) yield entryOf(entry);
      isLast = page.isLast;
    }
    this.isWhole = true;
  }

  /** Nothing more is wanted. */
  end(): void {
    this.#cancelKeep();
    this.#tell("end");
  }

  async #page(page: number): Promise<Page> {
    const { clock, signal, find, from } = this.#options;
    const sinceMs = clock.now();
    for (;;) {
      signal.throwIfAborted();
      const source = find(this.#source);
      if (source === undefined) throw this.#fail("does not have it any more");
      // Who is only cut off may go on where it was, if nobody else can give it.
      if (!source.live && from.some((one) => find(one)?.live)) throw this.#fail("is down");
      let answer: PageAnswer | undefined;
      try {
        if (source.live) answer = await abortable(this.#ask(source.addr, page), signal);
      } catch {
        signal.throwIfAborted();
      }
      if (answer?.type === "page") return answer;
      if (answer?.type === "failed") throw this.#fail(`cannot give it: ${answer.why}`);
      // At the beginning it may not know yet that it has everything.
      if (answer?.type === "gone" && page > 0) throw this.#fail("does not know how far it was");
      if (clock.now() - sinceMs >= MOST_SILENT_MS) throw this.#fail("does not answer");
      const pauseMs = Math.min(RETRY_MS, 5 + clock.now() - sinceMs);
      await abortable(
        new Promise<void>((resolve) => void clock.setTimer(pauseMs, resolve)),
        signal,
      );
    }
  }

  #fail(why: string): Error {
    const { partition } = this.#options;
    return this.failure = new Error(
      `Cannot copy partition ${partition} from ${this.#source}, which ${why}`,
    );
  }

  #keep(): void {
    this.#cancelKeep = this.#options.clock.setTimer(KEEP_MS, () => {
      this.#tell("keep");
      this.#keep();
    });
  }

  #tell(page: "keep" | "end"): void {
    const source = this.#options.find(this.#source);
    if (source?.live) this.#ask(source.addr, page).catch(() => {});
  }

  #ask(addr: string, page: PageQuestion["page"]): Promise<PageAnswer> {
    const { partition, to, version, ask } = this.#options;
    return ask(addr, { type: "provide", partition, to, version, attempt: this.#attempt, page });
  }
}
