/**
 * Whether the others can reach a node: the mistake that shows nowhere else. Such a node joins, as that is a connection of its own, and
 * tells of itself by others like it, so that it is listed, found dead, and listed again.
 *
 * @module
 */
import type { Clock } from "../../kit/clock.ts";
import type { Transport } from "../../transport/transport.ts";
import type { Reports } from "../status/reports.ts";
import { wordOf } from "../../kit/pure/words.ts";

/** How long the own address may take to answer. */
const dialTimeoutMs = 2_000;

/** By then others answered many times, each by a packet to the own address. */
const silenceMs = 10_000;

/** What {@link Reachability} works with. */
export interface ReachabilityOptions {
  readonly advertiseAddr: string;
  readonly transport: Pick<Transport, "dial" | "stats">;
  readonly clock: Clock;
  readonly reports: Reports;
  /** Whether the node is being stopped. */
  readonly silent: () => boolean;
}

/** Says so in the log when a node sees others, and nothing of theirs ever arrives. */
export class Reachability {
  readonly #options: ReachabilityOptions;
  #members = 1;
  #cancel: (() => void) | undefined;
  #told = false;

  /** Creates it, for a node that is alone. */
  constructor(options: ReachabilityOptions) {
    this.#options = options;
  }

  /** Takes how many members the node sees now, itself included. */
  update(members: number): void {
    const lost = this.#members > 1 && members === 1;
    this.#members = members;
    if (lost) this.#judge();
    else if (members > 1) {
      this.#cancel ??= this.#options.clock.setTimer(silenceMs, () => this.#judge());
    }
  }

  /** The node is being stopped. */
  end(): void {
    this.#cancel?.();
  }

  #judge(): void {
    const { packetsReceived, connectionsAccepted } = this.#options.transport.stats;
    if (this.#told || packetsReceived > 0 || connectionsAccepted > 0) return;
    this.#told = true; // what it tries itself would count as the others' from here on
    void this.#report();
  }

  /** The others' reason is out of sight; what the node meets at its own address is most often the same. */
  async #report(): Promise<void> {
    const { advertiseAddr, transport, reports, silent } = this.#options;
    let reason =
      "it reaches itself there, so the others are gone, or the network lets nothing through to it";
    try {
      (await transport.dial(advertiseAddr, { timeoutMs: dialTimeoutMs })).abort();
    } catch (error) {
      reason = wordOf(error);
    }
    if (silent()) return;
    reports.error("warn", `no other node ever reached this one at ${advertiseAddr}`, reason);
  }
}
