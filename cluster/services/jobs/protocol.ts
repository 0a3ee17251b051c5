import { type RequestType, requestType } from "../../member/relay/request_table.ts";
import type { LeaseRequest, LeaseResponse } from "./messages.ts";

interface LockFields {
  readonly request: LeaseRequest;
  /** The member looks for the leader for this long. */
  readonly timeoutMs: number;
}

/** The requests of clients. */
export const LOCK_REQUESTS: { readonly lock: RequestType<LockFields, LeaseResponse> } = {
  lock: /* @__PURE__ */ requestType("forwarded"),
};
