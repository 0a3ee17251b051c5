import { hasSessionEnded } from "../../coordination/core/state.ts";
import type { Command, Report } from "../../jobs/queue/core/commands.ts";
import { sendCommand } from "../../jobs/queue/send.ts";
import { pauseAtMost } from "../../kit/pause.ts";
import type { StoreContext } from "../../store/client/member.ts";

/** What the workers of one member share. */
export interface SharedByWorkers {
  /** Aborts when the member has closed. */
  readonly stopped: AbortSignal;
  readonly nextClaimId: () => number;
  /** Batches that no leader has committed yet, including those of closed workers. */
  readonly unconfirmedReports: Set<readonly Report[]>;
}

const RETRY_MS = 250;
const MAX_BATCH = 1_024;

/**
 * Tells leaders how a worker's attempts ended. A task stays active until its leader hears of it, so
 * a report is retried for as long as the session lasts, also after the worker has closed.
 */
export class Reports {
  /** Reports that are neither committed nor have failed once. */
  size: number = 0;
  readonly #context: StoreContext;
  readonly #queue: string;
  readonly #stopped: AbortSignal;
  readonly #sent: () => void;
  readonly #unconfirmed: Set<readonly Report[]>;
  readonly #batches = new Map<number, Report[]>();

  /** @param sent Called when {@link size} falls. */
  constructor(context: StoreContext, queue: string, shared: SharedByWorkers, sent: () => void) {
    this.#context = context;
    this.#queue = queue;
    this.#stopped = shared.stopped;
    this.#unconfirmed = shared.unconfirmedReports;
    this.#sent = sent;
  }

  /** It leaves with the next {@link flush}. */
  add(partition: number, report: Report): void {
    const batch = this.#batches.get(partition);
    this.size++;
    if (batch === undefined) {
      const reports = [report];
      this.#batches.set(partition, reports);
      this.#unconfirmed.add(reports);
    } else if (batch.push(report) === MAX_BATCH) this.flush();
  }

  flush(): void {
    for (const [partition, reports] of this.#batches) {
      void this.#send(partition, { type: "report", queue: this.#queue, reports }, reports.length)
        .then(() => this.#unconfirmed.delete(reports));
    }
    this.#batches.clear();
  }

  /**
   * Undoes a claim whose outcome is unknown. The first command makes the leader reject a copy of the
   * claim that is still on its way; the second releases what such a copy took before that.
   */
  async cancel(partition: number, session: number, id: number): Promise<void> {
    const command = { type: "cancel", queue: this.#queue, session, id } as const;
    await this.#send(partition, command, 0);
    await this.#send(partition, command, 0);
  }

  async #send(partition: number, command: Command, count: number): Promise<void> {
    const context = this.#context;
    const { session } = context.local;
    for (let isFirst = true; !this.#stopped.aborted; isFirst = false) {
      const isSent = await sendCommand(context, partition, command).then(() => true, () => false);
      if (isFirst) {
        this.size -= count;
        this.#sent();
      }
      if (isSent || hasSessionEnded(context.state, session)) return;
      await pauseAtMost(context.clock, RETRY_MS, this.#stopped);
    }
  }
}
