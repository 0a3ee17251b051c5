/**
 * Detects an unreachable advertised address. Such a node can still join and gossip over outbound
 * connections, so it flaps between alive and dead with no other symptom.
 *
 * @module
 */
import type { Clock } from "../../kit/clock.ts";
import type { Transport } from "../../transport/transport.ts";
import type { Reports } from "../status/reports.ts";
import { wordOf } from "../../kit/pure/words.ts";

/** Timeout for dialling the node's own address. */
const dialTimeoutMs = 2_000;

/** Long enough for peers to have sent many packets to this node. */
const inboundTimeoutMs = 10_000;

/** Dependencies of {@link Reachability}. */
export interface ReachabilityOptions {
  readonly advertiseAddr: string;
  readonly transport: Pick<Transport, "dial" | "stats">;
  readonly clock: Clock;
  readonly reports: Reports;
  /** Whether the node is being stopped. */
  readonly isStopping: () => boolean;
}

/** Logs a warning when a node has peers but has never received inbound traffic. */
export class Reachability {
  readonly #options: ReachabilityOptions;
  #members = 1;
  #cancel: (() => void) | undefined;
  #reported = false;

  constructor(options: ReachabilityOptions) {
    this.#options = options;
  }

  /** Records the member count, including this node. */
  update(members: number): void {
    const lost = this.#members > 1 && members === 1;
    this.#members = members;
    if (lost) this.#check();
    else if (members > 1) {
      this.#cancel ??= this.#options.clock.setTimer(inboundTimeoutMs, () => this.#check());
    }
  }

  /** Cancels the check on shutdown. */
  end(): void {
    this.#cancel?.();
  }

  #check(): void {
    const { packetsReceived, connectionsAccepted } = this.#options.transport.stats;
    if (this.#reported || packetsReceived > 0 || connectionsAccepted > 0) return;
    this.#reported = true; // the self-dial would count as inbound traffic from now on
    void this.#report();
  }

  /** Dials the node's own address, which usually reproduces the error that peers get. */
  async #report(): Promise<void> {
    const { advertiseAddr, transport, reports, isStopping } = this.#options;
    let reason =
      "it can dial itself at that address, so its peers are down or the network blocks inbound traffic";
    try {
      (await transport.dial(advertiseAddr, { timeoutMs: dialTimeoutMs })).abort();
    } catch (error) {
      reason = wordOf(error);
    }
    if (isStopping()) return;
    reports.error("warn", `no other node ever reached this one at ${advertiseAddr}`, reason);
  }
}
