import type { ServiceRequest } from "../../member/relay/protocol.ts";
import type { LeaseRequest } from "./messages.ts";

/** A client's request. The result is the JSON of a `LeaseResponse`. */
export interface LockRequest extends ServiceRequest {
  readonly type: "lock";
  readonly request: LeaseRequest;
  /** The member looks for the leader for this long. */
  readonly timeoutMs: number;
}
