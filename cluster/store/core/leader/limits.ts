/**
 * The checks by which a leader's member refuses operations.
 *
 * @module
 */
import type { RequestId } from "../change.ts";
import type { Usage } from "../memory/usage.ts";
import type { Operation, Refused } from "../operation.ts";
import type { Procedure } from "../procedure.ts";

/** What the leader's member allows at this moment. */
export interface Limits {
  /** Why no change of this size is accepted. */
  refuseChange(bytes: number, request: RequestId | undefined): Refused | undefined;
  /** Why the data of this key's namespace must not grow. */
  refuseGrowth(key: string): Refused | undefined;
  /** Why a new value of this length is not accepted. */
  refuseValue?(length: number): Refused | undefined;
  /** Whether a hit on this key may stay in memory for a while. */
  allowsPendingHit(key: string, request: RequestId): boolean;
  readonly usage: Usage;
  /** Of an encoded change. @default {MAX_CHANGE_BYTES} */
  readonly maxChangeBytes?: number;
  /** The response to a call whose procedure is being loaded. @default {REFUSED.busy} */
  readonly loadRefusal?: Refused;
  readonly hasDiskFailed: boolean;
}

/** Refuses the writes that would not meet the policy of their store or queue. */
export interface PolicyCheck {
  refuse(operation: Operation, procedures: ReadonlyMap<string, Procedure>): Refused | undefined;
}
