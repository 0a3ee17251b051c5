import type { ServiceRequest } from "../../member/relay/protocol.ts";
import type { BullmqRequest } from "./engine/method.ts";

/** A client's request, which the member passes on to the partition's leader. */
export interface BullmqClientRequest extends ServiceRequest {
  readonly type: "bullmq";
  readonly partition: number;
  readonly request: BullmqRequest;
}
