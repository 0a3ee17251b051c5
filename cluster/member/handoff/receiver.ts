/**
 * Fetches a partition from an in-sync replica.
 *
 * @module
 */
import { abortable } from "@std/async";
import type { Clock } from "../../../kit/clock.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import type { PartitionId } from "../../coordination/placement/mod.ts";
import { checksumOf, entryOf, type Page, type PageRequest, type PageResponse } from "./entries.ts";
import { type DataEntry, type DataProvider, INCOMPLETE_IMPORT } from "./provider.ts";

/** Options of {@link receivePartition}. */
export interface ReceiveOptions {
  readonly provider: DataProvider;
  readonly partition: number;
  /** The in-sync replicas, in order of preference. */
  readonly from: readonly string[];
  /** This member's name. */
  readonly to: string;
  /** The version of a state that assigns the partition to the receiver. */
  readonly version: number;
  /** Creates an attempt ID that is unique across processes. */
  readonly attempt: () => string;
  readonly clock: Clock;
  /** Looks up a source; `undefined` if it is no longer in sync. */
  readonly find: (member: string) => Source | undefined;
  readonly send: (addr: string, request: PageRequest) => Promise<PageResponse>;
  readonly signal: AbortSignal;
}

/** A member with an in-sync replica. */
export interface Source {
  readonly addr: string;
  /** Whether it has a session. */
  readonly live: boolean;
}

/** The longest delay before a request is retried. */
const RETRY_MS = 250;
/** A live source that does not respond for this long is skipped. */
const RESPONSE_TIMEOUT_MS = 30_000;
/** The interval of keepalives, which hold the export open during a slow import. */
const KEEPALIVE_MS = 15_000;

/** Imports a partition. @throws The import's error, or that of the last source. */
export async function receivePartition(options: ReceiveOptions): Promise<void> {
  const { provider, from, signal } = options;
  const partition = options.partition as PartitionId;
  let failure: unknown = new Error("No in-sync replica of the partition is live");
  for (const source of from) {
    if (options.find(source)?.live !== true) continue;
    await provider.remove(partition);
    signal.throwIfAborted();
    const pages = new Pages(source, options);
    try {
      await provider.import(partition, pages.entries(), { signal });
      signal.throwIfAborted();
      if (pages.isComplete) return;
      if (pages.failure === undefined) {
        throw new Error(INCOMPLETE_IMPORT);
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
  readonly #options: ReceiveOptions;
  readonly #source: string;
  readonly #attempt: string;
  #cancelKeepAlive: () => void = () => {};
  /** Whether all entries were consumed. */
  isComplete = false;
  /** Why the transfer failed. */
  failure: Error | undefined;

  constructor(source: string, options: ReceiveOptions) {
    this.#options = options;
    this.#source = source;
    this.#attempt = options.attempt();
    this.#keepAlive();
  }

  async *entries(): AsyncGenerator<DataEntry, void, void> {
    for (let number = 0, checksum = 0, isLast = false; !isLast; number++) {
      const page = await this.#page(number);
      checksum = checksumOf(page.entries, checksum);
      if (checksum !== page.checksum) throw this.#fail("sent entries that fail the checksum");
      for (const entry of page.entries) yield entryOf(entry);
      isLast = page.isLast;
    }
    this.isComplete = true;
  }

  /** Closes the transfer. */
  end(): void {
    this.#cancelKeepAlive();
    this.#notify("end");
  }

  async #page(page: number): Promise<Page> {
    const { clock, signal, find, from } = this.#options;
    const sinceMs = clock.now();
    for (;;) {
      signal.throwIfAborted();
      const source = find(this.#source);
      if (source === undefined) throw this.#fail("does not have it any more");
      // If there is no other source, wait: after a network partition this one can resume.
      if (!source.live && from.some((one) => find(one)?.live)) throw this.#fail("is down");
      let response: PageResponse | undefined;
      try {
        if (source.live) response = await abortable(this.#request(source.addr, page), signal);
      } catch {
        signal.throwIfAborted();
      }
      if (response?.type === "page") return response;
      if (response?.type === "failed") throw this.#fail(`cannot export it: ${response.why}`);
      // At page 0 the source may not know yet that it is in sync.
      if (response?.type === "gone" && page > 0) throw this.#fail("lost the transfer's position");
      if (clock.now() - sinceMs >= RESPONSE_TIMEOUT_MS) throw this.#fail("does not answer");
      const pauseMs = Math.min(RETRY_MS, 5 + clock.now() - sinceMs);
      await pause(clock, pauseMs, signal);
    }
  }

  #fail(why: string): Error {
    const { partition } = this.#options;
    return this.failure = new Error(
      `Cannot copy partition ${partition} from ${this.#source}, which ${why}`,
    );
  }

  #keepAlive(): void {
    this.#cancelKeepAlive = this.#options.clock.setTimer(KEEPALIVE_MS, () => {
      this.#notify("keep");
      this.#keepAlive();
    });
  }

  #notify(page: "keep" | "end"): void {
    const source = this.#options.find(this.#source);
    if (source?.live) this.#request(source.addr, page).catch(() => {});
  }

  #request(addr: string, page: PageRequest["page"]): Promise<PageResponse> {
    const { partition, to, version, send } = this.#options;
    return send(addr, { type: "provide", partition, to, version, attempt: this.#attempt, page });
  }
}
