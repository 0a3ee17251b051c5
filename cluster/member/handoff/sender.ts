import type { Clock } from "../../../kit/clock.ts";
import type { Logger } from "../../../kit/logger.ts";
import { wordOf } from "../../../kit/pure/words.ts";
import type { Transfer } from "../../store/transfer.ts";
import type { PageRequest, PageResponse } from "./entries.ts";
import { Export } from "./export.ts";
import { RateLimiter } from "./rate_limiter.ts";
import type { DataProvider } from "./provider.ts";

/** Options of {@link PartitionSender}. */
export interface PartitionSenderOptions {
  readonly provider: DataProvider | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly pageMs: number;
  /** Whether this member has an in-sync replica of a partition. */
  readonly holds: (partition: number) => boolean;
  /** Whether the export can start without missing a write, given the receiver's state version. */
  readonly mayBegin: (partition: number, version: number) => boolean;
}

/** A transfer without a request for this long is cancelled. */
const IDLE_TIMEOUT_MS = 60_000;

interface Receiver {
  readonly attempt: string;
  readonly partition: number;
  readonly to: string;
  readonly entries: Export;
  lastRequestMs: number;
  cancel: () => void;
}

/** Serves partitions to new replicas, one requested page at a time. */
export class PartitionSender {
  readonly #options: PartitionSenderOptions;
  /** Shared by all outgoing transfers. */
  readonly rateLimiter: RateLimiter;
  readonly #receivers = new Map<string, Receiver>();
  /** Partitions whose failure was logged. */
  readonly #failed = new Set<number>();
  #closed = false;

  constructor(options: PartitionSenderOptions) {
    this.#options = options;
    this.rateLimiter = new RateLimiter(options.provider?.limits);
  }

  get transfers(): readonly Transfer[] {
    return [...this.#receivers.values()]
      .map(({ partition, to, entries }) => ({ partition, to, ...entries.read }));
  }

  async handle({ partition, to, version, attempt, page }: PageRequest): Promise<PageResponse> {
    const { provider, clock, logger, holds, mayBegin } = this.#options;
    if (provider === undefined) return { type: "failed", why: "it has no option 'provide'" };
    const key = `${partition} ${to}`;
    const known = this.#receivers.get(key);
    const gone: PageResponse = { type: "gone" };
    if (this.#closed || !holds(partition)) {
      this.#end(key);
      return gone;
    }
    if (known?.attempt !== attempt && (page !== 0 || !mayBegin(partition, version))) return gone;
    if (page === "end") {
      this.#end(key);
      return gone;
    }
    const receiver = known?.attempt === attempt ? known : this.#begin(key, provider, {
      partition,
      to,
      attempt,
    });
    receiver.lastRequestMs = clock.now();
    if (page === "keep") return gone;
    try {
      const response = await receiver.entries.page(page) ?? gone;
      // The page may be incomplete if the partition was deleted meanwhile.
      if (this.#receivers.get(key) !== receiver || !holds(partition)) return gone;
      if (response.type === "page" && response.isLast) this.#failed.delete(partition);
      return response;
    } catch (error) {
      if (this.#receivers.get(key) !== receiver) return gone;
      this.#end(key);
      if (!this.#failed.has(partition)) {
        this.#failed.add(partition);
        logger.error(
          "export() failed, so the partition cannot move; it is called again. It must yield [key, string or Uint8Array], each of at most 1 MiB, and end",
          { partition, error },
        );
      }
      return { type: "failed", why: wordOf(error) };
    }
  }

  /** Cancels the transfers of a partition. */
  forget(partition: number): void {
    this.#failed.delete(partition);
    for (const [key, receiver] of [...this.#receivers]) {
      if (receiver.partition === partition) this.#end(key);
    }
  }

  /** Cancels all transfers. */
  close(): void {
    this.#closed = true;
    for (const key of [...this.#receivers.keys()]) this.#end(key);
  }

  #begin(
    key: string,
    provider: DataProvider,
    { partition, to, attempt }: Pick<Receiver, "partition" | "to" | "attempt">,
  ): Receiver {
    this.#end(key);
    const { clock, logger, pageMs } = this.#options;
    const entries = new Export({
      provider,
      partition,
      clock,
      logger,
      rateLimiter: this.rateLimiter,
      pageMs,
    });
    const receiver = {
      partition,
      to,
      attempt,
      entries,
      lastRequestMs: clock.now(),
      cancel: () => {},
    };
    this.#receivers.set(key, receiver);
    this.#watch(key, receiver);
    return receiver;
  }

  #watch(key: string, receiver: Receiver): void {
    const { clock } = this.#options;
    const leftMs = receiver.lastRequestMs + IDLE_TIMEOUT_MS - clock.now();
    if (leftMs <= 0) return this.#end(key);
    receiver.cancel = clock.setTimer(leftMs, () => this.#watch(key, receiver));
  }

  #end(key: string): void {
    const receiver = this.#receivers.get(key);
    this.#receivers.delete(key);
    receiver?.cancel();
    receiver?.entries.end();
  }
}
