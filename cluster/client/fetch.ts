import { fetchOnce } from "../member/routing/fetch_once.ts";
import { isSafe, outcomeOf } from "../member/routing/retry.ts";
import type { Member } from "../coordination/view.ts";
import { misuse } from "../../kit/pure/options.ts";
import type { PartitionId } from "../coordination/placement/partition_id.ts";
import { call, outcomeOfAnyCall, type RouteOptions } from "./call.ts";
import type { ClientContext, MemberCall } from "./scope.ts";

/** Options of `client.fetch()`: those of `fetch` and of `call()`. `timeoutMs` ends with the headers; `signal` holds for the body, too. */
export interface FetchOptions extends RouteOptions, Omit<RequestInit, "signal"> {
  /** Which of the member's `services` is called. @default {"http"} or else its `addr` */
  readonly service?: string;
}

/** See `client.fetch()`. */
export async function routedFetch(
  context: ClientContext,
  of: string | PartitionId,
  path: string,
  options: FetchOptions,
): Promise<Response> {
  const { method = "GET", idempotent = isSafe(method), service, signal, body } = options;
  if (typeof path !== "string" || !path.startsWith("/")) {
    throw new TypeError(misuse("fetch", "'path' must begin with a slash", path));
  }
  if (body && (body instanceof ReadableStream || Symbol.asyncIterator in Object(body))) {
    throw new TypeError("Cannot fetch as a stream cannot be sent again: make it inside call()");
  }
  const send: MemberCall<Response> = (member, attempt) => {
    const addr = addressOf(member, service);
    const tls = addr === member.addr ? context.settings.tls : undefined;
    const scheme = tls || context.settings.isSecurePage ? "https" : "http";
    const init: RequestInit = Object.assign({}, options);
    init.signal = signal ? AbortSignal.any([signal, attempt.signal]) : attempt.signal;
    // After a redirect, a refused connection would not prove that nothing was done.
    if (!idempotent) init.redirect ??= "manual";
    const url = `${scheme}://${addr}${path}`;
    return tls ? context.directFetch!(url, init, tls) : (idempotent ? fetch : fetchOnce)(url, init);
  };
  const { to, retries, timeoutMs } = options;
  const route = { to, idempotent, retries, timeoutMs, signal } as RouteOptions;
  return await call(context, of, send, route, idempotent ? outcomeOfAnyCall : outcomeOf);
}

function addressOf({ name, addr, services }: Member, service: string | undefined): string {
  if (service === undefined) return services.http ?? addr;
  if (Object.hasOwn(services, service)) return services[service]!;
  const known = Object.keys(services).join(", ") || "none";
  throw new TypeError(
    misuse("fetch", `'service' must be one that ${name} has (${known})`, service),
  );
}
