import { lengthOfReport, type Report } from "../core/commands.ts";
import type { Claimant, WorkerCommand, WorkerHost } from "./worker_host.ts";
import { pauseAtMost } from "../../../../kit/scheduling/clock_waits.ts";

const RETRY_MS = 250;
const MAX_BATCH = 1_024;
const MAX_UNSENT_LENGTH = 256 * 1024;

/**
 * Tells leaders how a worker's attempts ended. A task stays active until its leader hears of it, so
 * a report is retried until it is committed, also after the worker has closed.
 */
export class Reports {
  /**
   * The number of reports and cancels whose first try has not ended. A closing worker waits only
   * for these, so that an outage cannot keep it open.
   */
  size: number = 0;
  readonly #host: WorkerHost;
  readonly #queue: string;
  readonly #sent: () => void;
  readonly #batches = new Map<number, Report[]>();
  #unsentLength = 0;

  /** @param sent Called when {@link size} falls. */
  constructor(host: WorkerHost, queue: string, sent: () => void) {
    this.#host = host;
    this.#queue = queue;
    this.#sent = sent;
  }

  /** Queues a report. It is sent with the next {@link flush} or claim, or once a batch is full. */
  add(partition: number, report: Report): void {
    const batch = this.#batches.get(partition);
    this.size++;
    if (batch === undefined) {
      const reports = [report];
      this.#batches.set(partition, reports);
      this.#host.unconfirmedReports.add(reports);
    } else if (batch.push(report) === MAX_BATCH) return this.flush();
    if ((this.#unsentLength += lengthOfReport(report)) > MAX_UNSENT_LENGTH) this.flush();
  }

  /** Sends one report now, and resolves once it is committed or the host has stopped. */
  commit(partition: number, report: Report): Promise<unknown> {
    const reports = [report];
    this.size++;
    this.#host.unconfirmedReports.add(reports);
    return this.#sendBatch(partition, reports);
  }

  /**
   * Returns a partition with unsent reports, and their number. A claim can share their request, and
   * may find the next task of the same key or producer. Partitions with a failed or released task
   * are left out, so that such a task goes to the next idle worker.
   */
  next(
    except: { has(partition: number): boolean },
  ): [partition: number, count: number] | undefined {
    for (const [partition, reports] of this.#batches) {
      if (except.has(partition)) continue;
      if (reports.every(([, , outcome]) => outcome === "done")) return [partition, reports.length];
    }
  }

  /** Sends a claim together with its partition's unsent reports. If it fails, they are repeated alone. */
  sendWithClaim(
    partition: number,
    claim: Extract<WorkerCommand, { readonly type: "claim" }>,
  ): Promise<string | null> {
    const reports = this.#batches.get(partition);
    if (reports === undefined) return this.#host.link.send(partition, claim);
    this.#batches.delete(partition);
    const response = this.#host.link.send(partition, { ...claim, reports });
    this.#sendBatch(partition, reports, response).catch(this.#host.fail);
    return response;
  }

  flush(): void {
    for (const [partition, reports] of this.#batches) {
      this.#sendBatch(partition, reports).catch(this.#host.fail);
    }
    this.#batches.clear();
    this.#unsentLength = 0;
  }

  /**
   * Undoes a claim request whose outcome is unknown. A copy of the request may still be on its way.
   * The cancel is therefore repeated for as long as one can arrive, and often enough to release its
   * tasks before their lease expires, which would count as a crash.
   */
  async cancel(partition: number, { session, id }: Claimant, claimMs: number): Promise<void> {
    const { clock, link, stopped } = this.#host;
    const command = { type: "cancel", queue: this.#queue, session, id } as const;
    const untilMs = clock.now() + link.lateClaimMs;
    this.size++;
    await this.#send(partition, command, 1);
    await this.#send(partition, command, 0);
    for (let waitMs = RETRY_MS; clock.now() < untilMs && !stopped.aborted; waitMs *= 2) {
      await pauseAtMost(clock, Math.min(waitMs, claimMs / 2), stopped);
      await this.#send(partition, command, 0);
    }
  }

  #sendBatch(
    partition: number,
    reports: readonly Report[],
    first?: Promise<unknown>,
  ): Promise<unknown> {
    const command = { type: "report", queue: this.#queue, reports } as const;
    return this.#send(partition, command, reports.length, first)
      .then(() => this.#host.unconfirmedReports.delete(reports));
  }

  /**
   * Sends a command until it is committed, or until the member or client has closed.
   *
   * @param count The command's part of {@link size}.
   * @param first The response to the first try, if that was sent with a claim.
   */
  async #send(
    partition: number,
    command: WorkerCommand,
    count: number,
    first?: Promise<unknown>,
  ): Promise<void> {
    const host = this.#host;
    for (let isFirst = true; !host.stopped.aborted; isFirst = false) {
      const response = isFirst && first ? first : host.link.send(partition, command);
      const isSent = await response.then(() => true, () => false);
      if (isFirst) {
        this.size -= count;
        this.#sent();
      }
      if (isSent) return;
      await pauseAtMost(host.clock, RETRY_MS, host.stopped);
    }
  }
}
