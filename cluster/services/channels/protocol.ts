import type { ServiceRequest } from "../../member/relay/protocol.ts";
import type { ChannelRequest } from "./engine/relay.ts";

/** A client's request. The result is JSON, or empty. */
export interface ChannelClientRequest extends ServiceRequest {
  readonly type: "channel";
  readonly request: ChannelRequest;
}
