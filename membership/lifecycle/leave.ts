/**
 * Graceful leave.
 *
 * @module
 */
import { abortable } from "@std/async";
import type { Clock } from "../../kit/clock.ts";
import { OperationError } from "../driver/driver.ts";
import type { Driver } from "../driver/driver.ts";
import { LeaveError } from "../errors.ts";
import type { Reports } from "../status/reports.ts";

/** The abort reason when all peers have left. */
const noPeersLeft = "no peers remain";

/** Dependencies of {@link LeaveBroadcast}. */
export interface LeaveBroadcastOptions {
  readonly driver: Driver;
  readonly clock: Clock;
  readonly reports: Reports;
  /** Maximum time that shutdown waits for the leave message to spread. */
  readonly leaveTimeoutMs: number;
}

/** Broadcasts a node's leave message. */
export class LeaveBroadcast {
  readonly #options: LeaveBroadcastOptions;
  readonly #wait = new AbortController();
  #sent = false;

  constructor(options: LeaveBroadcastOptions) {
    this.#options = options;
  }

  /** Stops waiting for the broadcast. */
  cancelWait(): void {
    this.#wait.abort();
  }

  /** Stops waiting, without a warning, because no peers remain. */
  allPeersLeft(): void {
    this.#wait.abort(noPeersLeft);
  }

  /** Notifies peers. May be retried. @throws {LeaveError} When there are peers and none was notified. */
  async send(): Promise<void> {
    try {
      await this.#options.driver.leave();
      this.#sent = true;
    } catch (error) {
      if (!(error instanceof OperationError)) throw error;
      throw new LeaveError(error.attempted ?? 0, error.message, { cause: error });
    }
  }

  /** Notifies peers within the timeout, unless already done. Errors are logged. */
  async sendBeforeStop(): Promise<void> {
    if (this.#sent) return;
    const { driver, clock, reports, leaveTimeoutMs } = this.#options;
    const cancel = clock.setTimer(leaveTimeoutMs, () => this.#wait.abort());
    try {
      const leaving = driver.leave();
      leaving.catch(() => {}); // settled by the driver's close at the latest
      await abortable(leaving, this.#wait.signal);
    } catch (error) {
      if (error === noPeersLeft) return;
      reports.error("warn", "the node left before its peers were notified", error);
    } finally {
      cancel();
    }
  }
}
