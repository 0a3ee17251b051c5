import type { ServiceRequest } from "../../member/relay/protocol.ts";

/** Calls a method of an object. */
export interface ObjectRequest extends ServiceRequest {
  readonly type: "object";
  readonly kind: string;
  readonly key: string;
  readonly method: string;
  readonly args: readonly string[];
  readonly trace: string;
}
