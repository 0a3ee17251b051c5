import type { Callback } from "../../../transport/rpc/method.ts";
import { nameOf } from "../../coordination/core/state.ts";
import {
  compareSnapshots,
  type ReplicaRequest,
  type ReplicaResponse,
  type SnapshotChunk,
  type SnapshotStart,
} from "../core/replication/messages.ts";
import { MAX_VALUE_LENGTH } from "../values.ts";
import type { LeaderHost, PartitionLeader } from "./partition_leader.ts";
import { transferSnapshot } from "./snapshot_transfer.ts";
import type { TransferLink } from "./transfer_links.ts";

/** Well below the time after which the leader restarts a transfer without progress. */
const EXTENSION_INTERVAL_MS = 2_000;

/** The way to the replica that receives a snapshot. */
export interface Route {
  readonly partition: number;
  /** `undefined` once the replica is no longer assigned. */
  readonly addr: string | undefined;
  readonly send: (request: ReplicaRequest, callback: Callback<ReplicaResponse>) => void;
}

/** Sends a snapshot, shows its progress among the member's transfers, and reports each outcome to the leader. */
export async function runTransfer(
  host: LeaderHost,
  leader: PartitionLeader,
  start: SnapshotStart,
  route: Route,
): Promise<void> {
  const { context: { clock, logger }, transfers, transferLinks, writeDelay } = host;
  const { partition, addr } = route, to = nameOf(start.to);
  const transfer = {
    partition,
    to,
    bytes: 0,
    entries: 0,
    totalEntries: leader.replica.entries.size,
  };
  const send = async (request: SnapshotStart | SnapshotChunk) => {
    const response = await new Promise<ReplicaResponse>((resolve, reject) =>
      route.send(request, { resolve, reject })
    );
    if (response.type !== "ack") throw new Error(`the replica is ${response.type}`);
    if (compareSnapshots(response.snapshot, start.snapshot) !== 0) {
      throw new Error("a later transfer has started");
    }
    leader.step({
      type: "transferred",
      start,
      outcome: request.type === "chunk" && request.isLast ? "complete" : "chunk",
    });
    if (request.type !== "chunk") return;
    transfer.entries += request.entries.length;
    for (const [key, text] of request.entries) transfer.bytes += key.length + text.length;
  };
  const mayThrottle = () => {
    const { inSync, down, minInSync } = leader.core.replicator.assignment;
    const { isBusy, transferShare, assignments } = host;
    const { minReplicas = 1 } = assignments.leaderOf(partition) ?? {};
    return isBusy && !transferShare.isHolding &&
      inSync.length - down.length >= Math.max(minInSync, minReplicas);
  };
  let cancelExtension: (() => void) | undefined;
  // A large chunk delays all transfers on its link, and a restart would send it again. Its request has a timeout.
  const extendBehindLargeChunks = (link: TransferLink): void => {
    cancelExtension = clock.setTimer(EXTENSION_INTERVAL_MS, () => {
      extendBehindLargeChunks(link);
      if (link.window.inFlightBytes <= MAX_VALUE_LENGTH) return;
      leader.step({ type: "transferred", start, outcome: "chunk" });
    });
  };
  transfers.add(transfer);
  try {
    if (addr === undefined) throw new Error("the assignment has changed");
    await transferLinks.use(addr, (link) => {
      extendBehindLargeChunks(link);
      const options = { clock, link, writeDelay, mayThrottle, send };
      return transferSnapshot(leader.replica, start, options);
    });
  } catch (error) {
    leader.step({ type: "transferred", start, outcome: "failed" });
    logger.debug("a snapshot transfer failed and will be retried", { partition, to, error });
  } finally {
    cancelExtension?.();
    transfers.delete(transfer);
  }
}
