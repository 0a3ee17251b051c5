/**
 * Connection errors, normalized across runtimes.
 *
 * @module
 */
import { parseIp } from "../../kit/pure/ip.ts";
import { UnreachableError } from "../transport.ts";
import { hintOf } from "./protocol.ts";
import { reasonOf } from "./reason.ts";
import { loadModule } from "../../kit/load_module.ts";

/**
 * Outlasts a refusal. Windows retries a closed port for just over 2 s, and `node:net` may first spend
 * half a second on another address of the host.
 */
export const CONNECT_TIMEOUT_MS = 2_750;

/** Deno's message for ECONNREFUSED, whose number depends on the operating system. */
const REFUSED = /\(os error (111|61|10061)\)/;

/** Finds the addresses of a host name. */
export type Lookup = (hostname: string) => Promise<readonly { readonly address: string }[]>;

/**
 * Creates the error for a failed connection attempt. A host name counts as refused only if all its
 * addresses refuse.
 */
export async function connectFailure(
  address: string,
  cause: unknown,
  lookup?: Lookup,
): Promise<UnreachableError> {
  let reason = reasonOf(cause);
  let refused = mayBeRefused(cause);
  if (refused) {
    refused = await refusesEverywhere(address, cause, lookup);
    reason = refused ? "connection refused" : "one of its addresses refused, and another did not";
  }
  return new UnreachableError(address, `Cannot connect to ${address}: ${reason}`, {
    cause,
    refused,
  });
}

/** The peer accepted a socket, and did not serve HTTP/2 on it. */
export class VersionError extends UnreachableError {}

/** This process cannot speak HTTP/2, whatever the peer serves. */
export class NoHttp2ClientError extends VersionError {}

/** Whether a request that failed over HTTP/2 is worth trying over HTTP/1.1. */
export function mayLackHttp2(error: unknown): boolean {
  return error instanceof VersionError || (error instanceof UnreachableError &&
    (error.status === 505 || /application.?protocol|h2 is not supported/i.test(error.message)));
}

/** Creates the error for a server that responded without opening a connection. */
export function statusFailure(address: string, status: number): UnreachableError {
  const message = `${address} answered ${status}${hintOf(status)}`;
  return new UnreachableError(address, message, { status });
}

/** Creates the error for a peer that timed out. */
export function timeoutError(address: string, forMs: number): UnreachableError {
  return new UnreachableError(address, `${address} did not respond within ${forMs} ms`);
}

/** Whether the remote host refused the connection. */
export function isRefused(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  if (hasSeveral(error)) return error.errors.every(isRefused);
  return (error as { code?: unknown }).code === "ECONNREFUSED" || REFUSED.test(error.message) ||
    isRefused(error.cause);
}

/** Like {@link isRefused}, but some addresses of the host may have had no time to refuse. */
export function mayBeRefused(error: unknown): boolean {
  if (!hasSeveral(error)) return isRefused(error);
  return error.errors.some(isRefused) &&
    error.errors.every((one) => isRefused(one) || isAbandoned(one));
}

/** `node:net` soon gives up on each address but the last. */
function isAbandoned(attempt: { readonly code?: unknown; readonly address?: unknown }): boolean {
  return attempt.code === "ETIMEDOUT" && typeof attempt.address === "string";
}

/** Node reports every address that it tried. */
function hasSeveral(error: unknown): error is AggregateError {
  return error instanceof AggregateError && error.errors.length > 0;
}

async function refusesEverywhere(
  address: string,
  cause: unknown,
  lookup: Lookup | undefined,
): Promise<boolean> {
  const at = address.lastIndexOf(":");
  const hostname = address.slice(0, at).replace(/^\[|\]$/g, "");
  const port = Number(address.slice(at + 1));
  // Even a repeated import takes turns of the event loop, in which Deno polls no socket.
  if (parseIp(hostname) !== undefined) return true;
  if (hasSeveral(cause)) return await allRefuse(cause.errors.filter(isAbandoned), port);
  // Deno and Bun may report only one address.
  const found = await (lookup ?? lookupAll)(hostname).catch(() => []);
  return found.length < 2 || await allRefuse(found, port);
}

async function allRefuse(hosts: Awaited<ReturnType<Lookup>>, port: number): Promise<boolean> {
  if (hosts.length === 0) return true;
  const { connect } = await loadModule("node:net", () => import("node:net"));
  const { promise, resolve } = Promise.withResolvers<boolean>();
  let pending = hosts.length;
  const sockets = hosts.map(({ address: host }) =>
    connect({ host, port }).on("connect", () => resolve(false)).on("error", (error) => {
      if (!isRefused(error)) resolve(false);
      else if (--pending === 0) resolve(true);
    })
  );
  AbortSignal.timeout(CONNECT_TIMEOUT_MS).addEventListener("abort", () => resolve(false));
  return await promise.finally(() => sockets.forEach((socket) => socket.destroy()));
}

async function lookupAll(hostname: string): Promise<readonly { readonly address: string }[]> {
  const { lookup } = await loadModule("node:dns/promises", () => import("node:dns/promises"));
  return await lookup(hostname, { all: true });
}
