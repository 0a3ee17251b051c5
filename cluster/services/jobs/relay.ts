/**
 * Passes a client's requests for locks on to their leaders. Its tickets do not depend on this
 * member, so it may change to another at any time.
 *
 * @module
 */
import { MIN_CLIENT_SESSION } from "../../coordination/core/sessions/client_sessions.ts";
import { CALL_TIMEOUT_MS } from "../../coordination/core/timing.ts";
import { assertName } from "./core/names.ts";
import { MAX_LEASE_MS, MIN_LEASE_MS } from "./core/ticket_leases.ts";
import { JOB_CALLS } from "./engine/endpoint.ts";
import { leaderTimeoutError, type LeaseRequest, type LeaseResponse } from "./messages.ts";
import { assertRange } from "../../../kit/pure/arguments.ts";
import type { RequestOrder } from "../../../kit/pure/request_order.ts";
import type { StoreHost } from "../../store/caller/member.ts";

const ACTION = "take a lock from a client";

/** @throws {TypeError | RangeError | ClusterError} When the request is malformed; `noMajority`. */
export async function relayLock(
  host: Pick<StoreHost, "running" | "partition">,
  request: LeaseRequest,
  timeoutMs: number,
  order?: RequestOrder,
): Promise<LeaseResponse> {
  const context = host.running(ACTION);
  assertRequest(request);
  assertInteger("timeoutMs", timeoutMs, 1, CALL_TIMEOUT_MS);
  const partition = host.partition(request.name);
  const ordered = { ...request, order };
  const response = await context.calls.run(
    ACTION,
    {},
    (signal) =>
      context.connect(JOB_CALLS).requestLeader<LeaseResponse>(partition, ordered, {
        timeoutMs,
        signal,
      }),
  );
  if (response !== null) return response;
  throw leaderTimeoutError(ACTION, request.name, { state: context.state, partition });
}

function assertRequest(request: LeaseRequest): void {
  if (!["acquire", "renew", "release"].includes(request?.type)) {
    throw new TypeError(`Cannot ${ACTION} as its request is unknown: upgrade members`);
  }
  assertName(ACTION, request.name);
  // A lower number could name a member's ticket.
  assertInteger("session", request.session, MIN_CLIENT_SESSION);
  assertInteger("id", request.id, 0);
  if (request.type === "renew") assertInteger("token", request.token, 0);
  if (request.type !== "acquire") return;
  assertInteger("leaseMs", request.leaseMs, MIN_LEASE_MS, MAX_LEASE_MS);
  assertInteger("waitMs", request.waitMs, 0);
}

function assertInteger(
  name: string,
  value: number,
  min: number,
  max: number = Number.MAX_SAFE_INTEGER,
): void {
  assertRange(ACTION, name, value, { type: "integer", min, max });
}
