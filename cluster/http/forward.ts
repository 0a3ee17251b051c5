/**
 * Proxies a request to a partition's leader.
 *
 * @module
 */
import { splitHostPort } from "../../kit/pure/ip.ts";
import { endToEndFields } from "../../transport/server/headers.ts";
import type { ClientTlsOptions } from "../../transport/http2/options.ts";
import type { ClusterView, Member } from "../coordination/view.ts";
import type { ForwardOutcome } from "../member/monitoring/counts.ts";
import { Exchange, type Message } from "../member/routing/direct_fetch.ts";
import { ReplayableBody } from "./replayable_body.ts";
import {
  backoffMs,
  EPOCH_HEADER,
  isSafe,
  outcomeOf,
  pause,
  refusedAt,
  rootMessageOf,
} from "../member/routing/retry.ts";

/** Marks a request that was already forwarded. */
export const FORWARDED_HEADER = "x-cluster-forwarded";

/** What {@link forwarded} needs. */
export interface ForwardOptions {
  /** A live view, read on each attempt. */
  readonly view: Pick<ClusterView, "version" | "members">;
  /** Returns the current leader. */
  readonly leader: () => Member | undefined;
  /** Subscribes to view changes and returns an unsubscribe function. */
  readonly subscribe: (change: () => void) => () => void;
  /** The TLS options for a member's `addr`. */
  readonly tls: ClientTlsOptions | undefined;
  /** How long it waits for a leader, and for the answer of one that is down. */
  readonly timeoutMs: number;
}

/** The response for the caller, and its outcome. */
export interface Forwarded {
  readonly response: Response;
  readonly outcome: ForwardOutcome;
}

/** Sends a request to the leader, and retries only when that is safe. @throws What the request's signal aborts with. */
export async function forwarded(request: Request, options: ForwardOptions): Promise<Forwarded> {
  if (typeof request?.headers?.has !== "function" || request.bodyUsed) {
    throw new TypeError("Cannot forward as 'request' must be a Request whose body was not read");
  }
  const refusal = (why: string): Forwarded => ({
    outcome: "refused",
    response: Response.json(
      { error: `${why}: try again` },
      {
        status: 503,
        headers: { "retry-after": "1", [EPOCH_HEADER]: String(options.view.version) },
      },
    ),
  });
  if (request.headers.has(FORWARDED_HEADER)) {
    return refusal("this member does not lead the key now");
  }
  const body = new ReplayableBody(request);
  const untilMs = performance.now() + options.timeoutMs;
  for (let failures = 0;; failures++) {
    request.signal.throwIfAborted();
    const leader = options.leader();
    let why = "this key has no leader";
    if (leader !== undefined) {
      try {
        const response = await attempt(request, body, leader, options);
        if (refusedAt(response) === undefined) return { response, outcome: "answered" };
        response.body?.cancel().catch(() => {});
        why = `${leader.name} does not lead this key now`;
      } catch (error) {
        request.signal.throwIfAborted();
        why = `${leader.name} leads this key and did not answer (${rootMessageOf(error)})`;
        if (outcomeOf(error) !== "not-done" && !isSafe(request.method)) return unknown(why);
      }
      body.stop();
    }
    const leftMs = untilMs - performance.now();
    if (leftMs <= 0 || !body.isReplayable) return refusal(why);
    if (options.leader() !== leader) continue;
    await pause(Math.min(leftMs, backoffMs(failures)), request.signal, options.subscribe);
  }
}

function unknown(why: string): Forwarded {
  const error = `${why}: the request may have been carried out`;
  return { outcome: "unknown", response: Response.json({ error }, { status: 502 }) };
}

/** A live leader has no response timeout. One that leaves gracefully still finishes its requests. */
async function attempt(
  request: Request,
  body: ReplayableBody,
  leader: Member,
  { view, subscribe, tls, timeoutMs }: ForwardOptions,
): Promise<Response> {
  const exchange = new Exchange();
  const onAbort = () => exchange.abort(request.signal.reason);
  request.signal.addEventListener("abort", onAbort);
  let timer: ReturnType<typeof setTimeout> | undefined;
  const unsubscribe = subscribe(() => {
    if (view.members.some(({ name, live }) => live && name === leader.name)) return;
    const graceMs = isSafe(request.method) ? 0 : timeoutMs;
    timer ??= setTimeout(() => exchange.abort(new Error("it is down")), graceMs);
  });
  try {
    const to = leader.services.http ?? leader.addr;
    return await exchange.send(
      messageOf(request, await body.copy(), to, to === leader.addr ? tls : undefined),
    );
  } finally {
    clearTimeout(timer);
    unsubscribe();
    request.signal.removeEventListener("abort", onAbort);
  }
}

function messageOf(
  request: Request,
  body: Message["body"],
  to: string,
  tls: ClientTlsOptions | undefined,
): Message {
  const { host, protocol, pathname, search } = new URL(request.url);
  const headers = Object.fromEntries(endToEndFields([...request.headers]));
  delete headers.expect; // this member's server has answered it
  headers[FORWARDED_HEADER] = "1";
  // The caller and its middleware may read the response.
  headers["accept-encoding"] = "identity";
  headers.host ??= host;
  headers["x-forwarded-host"] ??= host;
  headers["x-forwarded-proto"] ??= protocol.slice(0, -1);
  const { host: hostname, port } = splitHostPort(to)!;
  const target = { hostname, port, path: pathname + search };
  return { method: request.method, target, headers, body, tls, isRelayed: true };
}
