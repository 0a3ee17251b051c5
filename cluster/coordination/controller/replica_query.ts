/**
 * The controller's query for the replicas that members store.
 *
 * @module
 */
import type { ConfirmationQuery, LogReport } from "../core/replicas/replica_retention.ts";

/** Asks for the surviving replicas of partitions. */
export interface ReplicaQuery {
  readonly type: "replicas";
  readonly partitions: readonly number[];
  /** Leader epochs up to this one are fenced from now on. */
  readonly epoch: number;
  /** The tag of the generation to which `epoch` belongs. A query at {@link LOWEST_EPOCH} needs none. */
  readonly generation?: number;
}

/** A member's complete replica of a partition. */
export interface ReplicaReport extends LogReport {
  /** Whether the member also has the application-managed data. */
  readonly hasAppData: boolean;
  /** The partition's latest recovery when the replica got its id, or 0. A replica that a release up to 0.6.0 stored has none. */
  readonly recoveryVersion?: number | undefined;
}

/** It fences no leader, and only a process that has never had a session refuses it. */
export const LOWEST_EPOCH = 1;

/** Reads where a member's logs end. Resolves with `undefined` if it gives no valid response. */
export async function readLogEnds(
  { addr, partitions }: Pick<ConfirmationQuery, "addr" | "partitions">,
  ask: (addr: string, request: ReplicaQuery) => Promise<unknown>,
): Promise<readonly LogReport[] | undefined> {
  try {
    const reports = await ask(addr, { type: "replicas", partitions, epoch: LOWEST_EPOCH });
    return Array.isArray(reports) && reports.every((one) => Array.isArray(one?.last))
      ? reports
      : undefined;
  } catch {
    return undefined;
  }
}
