import type { ClientResponse } from "../../../member/relay/protocol.ts";
import { type Failure, failureOf, labelOf } from "../failures.ts";
import type { ClusterError } from "../../../coordination/errors.ts";
import type { ObjectRequest } from "../protocol.ts";
import { assertName, decodeOptional } from "../values.ts";
import { bufferResponseOf, encodeError } from "../../../member/relay/errors.ts";
import { orderText } from "../wire/late_calls.ts";
import type { Message } from "../wire/messages.ts";
import type { Gateway } from "./gateway.ts";
import { PendingCall } from "./pending.ts";

/** Keeps the result encoded. */
class RelayedCall extends PendingCall {
  override complete({ value }: Message<"result">): void {
    this.resolve({ type: "result", value } satisfies ClientResponse);
  }

  override fail(reason: Failure | "late"): void {
    if (reason === "late") this.resolve({ type: "late", value: "" } satisfies ClientResponse);
    else super.fail(reason);
  }
}

/** Makes the call of a client as one of this member. */
export async function callForClient(
  gateway: Gateway,
  partition: number,
  { kind, key, method, args, trace, order }: ObjectRequest,
): Promise<ClientResponse> {
  assertName("call an object", "kind", kind);
  assertName("call an object", "key", key);
  assertName("call an object", "method", method);
  const { readers } = gateway;
  const target = { partition, kind, key };
  if (readers.state.restore !== undefined) throw failureOf(labelOf(target), "restoring", false);
  const context = typeof trace === "string" ? trace : "";
  const call = new RelayedCall(target, method, args.map(decodeOptional), readers, context);
  if (order !== undefined) call.clientOrder = orderText(order);
  gateway.admission.call(gateway.route(target.partition), call);
  try {
    return await call.promise as ClientResponse;
  } catch (error) {
    await bufferResponseOf(error);
    return { type: "threw", ...encodeError(error), outcome: (error as ClusterError).outcome };
  }
}
