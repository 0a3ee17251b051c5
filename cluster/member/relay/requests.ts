/**
 * The requests that a client may send. Any of them can reach its member late, after the client has
 * sent it elsewhere or given it up. So a request must be listed here as harmless, or carry an order:
 * the type checker refuses any other. One that a `request_table.ts` declares needs no entry.
 *
 * @module
 */
import type { ClientRequest } from "../../member/relay/protocol.ts";
import type { RequestOrder } from "../../../kit/pure/request_order.ts";
import type { ServiceRequest } from "./protocol.ts";

/** The treatment of one type of request. Lists name its kinds or methods, and `true` means all. */
interface Rules {
  /** These change nothing but the subscriptions of their own stream, or a member's monitoring. */
  readonly harmless?: true | readonly string[];
  /** A closing client does not wait for these. */
  readonly undrained?: true | readonly string[];
  /** Its receiver keeps no results, so it is never repeated. */
  readonly isSentOnce?: true;
  /** It waits until the cluster has the policies that the client has declared. */
  readonly needsPolicies?: true;
  /** Its sender undoes it after a failure, so its outcome is never unknown. */
  readonly isUndone?: true;
}

/** The rules by the requests' tags. A request that is not listed needs an order, and is repeated. */
const RULES = {
  ready: { harmless: true, undrained: true },
  evicts: { harmless: true },
  timedOut: { harmless: true },
  lock: { isUndone: true },
  queue: { harmless: ["isPaused", "result"], undrained: ["result"], needsPolicies: true },
  worker: { harmless: ["watch", "heartbeat", "heartbeats", "leave"], needsPolicies: true },
  channel: { harmless: ["count", "subscribe", "poll", "finish", "confirm"], isSentOnce: true },
  object: { isSentOnce: true },
  bullmq: { harmless: ["wait"] },
} as const;

type Table = typeof RULES;
type Named<Name> = { readonly call: { readonly method: Name } } | {
  readonly request: { readonly kind: Name };
};
type Harmless = {
  [Type in keyof Table]: Table[Type] extends Record<"harmless", infer Names>
    ? { readonly type: Type } & (Names extends readonly (infer Name)[] ? Named<Name> : unknown)
    : never;
}[keyof Table];

interface NumberedBatch {
  readonly sender: string;
  readonly sequence: number;
}

type Ordered =
  | { readonly order: RequestOrder }
  /** A service may number its batches itself, on members as on clients. Its long polls change nothing. */
  | { readonly request: NumberedBatch | { readonly kind: "wait" } };

/** The requests whose late copies change nothing. */
export type SafeRequest<Request = ClientRequest> = Request & (Harmless | Ordered);

/** Why a request may be sent again after it may have been executed. `undefined`: it may not. */
export type Repeat = "read" | "deduplicated" | undefined;

/**
 * What becomes of a copy that arrives after its client has given it up or sent it elsewhere.
 *
 * - `harmless`: it changes nothing, so the client repeats it freely.
 * - `ordered`: it takes effect at the member that gets it. The client sends it once, and that member
 *   refuses it if a later call is there already.
 * - `forwarded`: it takes effect elsewhere. The client repeats it, so the handler must pass on its
 *   order to a receiver that refuses late copies and remembers results.
 */
export type LateCopy = "harmless" | "ordered" | "forwarded";

export const REPEATS: Readonly<Record<LateCopy, Repeat>> = {
  harmless: "read",
  ordered: undefined,
  forwarded: "deduplicated",
};

/** Whether a rule applies to a request. */
export function hasRule(request: ServiceRequest, rule: keyof Rules): boolean {
  const rules: Readonly<Record<string, Rules>> = RULES;
  const names = rules[request.type]?.[rule] ?? false;
  if (typeof names === "boolean") return names;
  const named = request as ServiceRequest & Named<string>;
  return names.includes("call" in named ? named.call.method : named.request.kind);
}

export function repeatOf(request: ServiceRequest): Repeat {
  if (hasRule(request, "harmless")) return "read";
  return hasRule(request, "isSentOnce") ? undefined : "deduplicated";
}
