/**
 * The requests that a client may send. Any of them can reach its member late, after the client has
 * sent it elsewhere or given it up. So a request must be listed here as harmless, or carry an order:
 * the type checker refuses any other.
 *
 * @module
 */
import type { ClientRequest } from "../../member/relay/protocol.ts";
import type { OlderQueueCall, OlderRequest } from "../../member/compat/client_requests.ts";
import type { RequestOrder } from "../../../kit/pure/request_order.ts";

/**
 * The requests that change nothing but the subscriptions of their own stream, or a member's
 * monitoring. They are listed by type, and then by kind or method.
 */
const HARMLESS = {
  ready: true,
  timedOut: true,
  queue: ["isPaused", "result"],
  channel: ["count", "subscribe", "poll", "finish"],
  worker: ["watch", "heartbeat", "heartbeats", "leave"],
  bullmq: ["wait"],
} as const;

type Table = typeof HARMLESS;
type Harmless = {
  [Type in keyof Table]:
    & { readonly type: Type }
    & (Table[Type] extends readonly (infer Name)[]
      ? Type extends "queue" ? { readonly call: { readonly method: Name } }
      : { readonly request: { readonly kind: Name } }
      : unknown);
}[keyof Table];

interface NumberedBatch {
  readonly sender: string;
  readonly sequence: number;
}

type Ordered =
  | { readonly order: RequestOrder }
  /** BullMQ's backends number their batches themselves, on members as on clients. */
  | { readonly type: "bullmq"; readonly request: NumberedBatch | { readonly kind: "wait" } };

/** The requests for members below protocol level 7, which cannot check an order. */
export type UnorderedRequest =
  | OlderRequest
  | { readonly type: "queue"; readonly queue: string; readonly call: OlderQueueCall };

/** A request whose late copy changes nothing. */
export type SafeRequest = Exclude<ClientRequest, OlderRequest> & (Harmless | Ordered);

/** Why a request may be sent again after it may have been executed. `undefined`: it may not. */
export type Repeat = "read" | "deduplicated" | "atLeastOnce" | undefined;

/** A call of an object and a publish are sent once, as their receivers keep no results. */
export function repeatOf(request: SafeRequest): Repeat {
  const { type, call, request: inner } = request as {
    readonly type: string;
    readonly call?: { readonly method: string };
    readonly request?: { readonly kind?: string };
  };
  const names = (HARMLESS as Readonly<Record<string, true | readonly unknown[]>>)[type];
  if (names === true || names?.includes(call?.method ?? inner?.kind)) return "read";
  return type === "object" || type === "channel" ? undefined : "deduplicated";
}
