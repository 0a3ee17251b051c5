/**
 * Keeps a copy of a member's directory from displacing the member itself. A member that starts at
 * a new address sends no hello and no Raft message until its former self is known to be down.
 *
 * @module
 */
import type { JsonRpc } from "../../../transport/rpc/json/json_rpc.ts";
import type { Clock } from "../../../kit/clock.ts";
import type { Logger } from "../../../kit/logger.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import type { Transport } from "../../../transport/transport.ts";
import type { MemberId } from "../core/state.ts";
import { ClusterError } from "../errors.ts";
import { timingOf } from "../core/timing.ts";

/** What a process knows of a member. */
export interface Whereabouts {
  /** The responder is that member. */
  readonly isSelf: boolean;
  /** Where it has a session, if the responder is in contact with the controller. */
  readonly liveAt?: string | undefined;
}

/** Options of {@link awaitOriginalDown}. */
export interface OriginalOptions {
  readonly member: MemberId;
  /** Where this process is. The log may end before the entry that says so. */
  readonly ownAddr: string;
  /** Where the members were when the directory was last written, this one first. */
  readonly addrs: readonly string[];
  readonly rpc: Pick<JsonRpc, "request">;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly leaseMs: number;
  readonly isStopped: () => boolean;
}

const TIMEOUT_MS = 1_000;
const MAX_PEERS = 16;

/** @throws {ClusterError} `nameTaken`, when the original responds. */
export async function awaitOriginalDown(options: OriginalOptions): Promise<void> {
  const { member, ownAddr, rpc, clock, logger, leaseMs, isStopped } = options;
  const addrs = new Set(options.addrs.slice(0, MAX_PEERS));
  const ask = async (addr: string) => {
    const { isSelf, liveAt } =
      await rpc.request(addr, { type: "who", member }, { timeoutMs: TIMEOUT_MS }).catch(() =>
        undefined
      ) as Partial<Whereabouts> | undefined ?? {};
    if (isSelf !== true) return typeof liveAt === "string" && liveAt !== ownAddr ? [liveAt] : [];
    throw new ClusterError(
      "nameTaken",
      `Cannot start from a copy of a directory as its member is running at ${addr}: stop that member, ` +
        "start the copy on a network that cannot reach it, or restore a backup into a new cluster",
    );
  };
  for (let warnMs = clock.now() + timingOf(leaseMs).recoveryMs; !isStopped();) {
    const [liveAt] = (await Promise.all([...addrs].map(ask))).flat();
    if (liveAt === undefined) {
      if (warnMs === Infinity) logger.warn("the wait for that member is over, as it has stopped");
      return;
    }
    if (addrs.size < 2 * MAX_PEERS) addrs.add(liveAt);
    if (clock.now() > warnMs) {
      warnMs = Infinity;
      logger.warn(
        `waiting for the member at ${liveAt} to stop, as this directory is a copy of its`,
      );
    }
    await pause(clock, timingOf(leaseMs).checkMs);
  }
}

/** A transport that dials only once a promise has resolved. */
export function dialingAfter(cleared: Promise<void>, transport: Transport): Transport {
  return {
    get stats() {
      return transport.stats;
    },
    serve: (handlers) => transport.serve(handlers),
    send: (to, packet, options) => transport.send(to, packet, options),
    dial: (to, options) => cleared.then(() => transport.dial(to, options)),
    close: () => transport.close(),
    [Symbol.asyncDispose]: () => transport.close(),
  };
}
