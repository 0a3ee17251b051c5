/**
 * Keeps a call that its client has given up from running after the client's later calls. They come
 * through different gateways, so only the owner's member sees both.
 *
 * @module
 */
import type { HighestSequences, RequestOrder } from "../../../../kit/pure/request_order.ts";
import type { Link } from "./link.ts";

/** Returns the `order` of a `call`. */
export function orderText([sender, sequence]: RequestOrder): string {
  return `${sequence} ${sender}`;
}

/** Refuses the late calls on a link that an owner has accepted, and passes on all other messages. */
export function refuseLateCalls(link: Link, clients: HighestSequences): void {
  const { receiver } = link;
  link.receiver = {
    receive(message) {
      if (message.type !== "call" || !message.order || clients.admit(orderOf(message.order))) {
        receiver.receive(message);
      } else link.send({ type: "failed", id: message.id, reason: "late", mayHaveRun: false });
    },
    ended: (cause) => receiver.ended(cause),
  };
}

function orderOf(text: string): RequestOrder {
  const space = text.indexOf(" ");
  return [text.slice(space + 1), Number(text.slice(0, space))];
}
