/**
 * Connection errors, normalized across runtimes.
 *
 * @module
 */
import { parseIp } from "../../kit/pure/ip.ts";
import { UnreachableError } from "../transport.ts";
import { hintOf } from "./protocol.ts";
import { reasonOf } from "./reason.ts";

/** Total time allowed to confirm that a name's other addresses also refuse. */
const CONFIRM_TIMEOUT_MS = 1_000;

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
  let refused = isRefused(cause);
  if (refused) {
    refused = hasSeveral(cause) || await refusesEverywhere(address, lookup);
    reason = refused ? "connection refused" : "one of its addresses refused, and another did not";
  }
  return new UnreachableError(address, `Cannot connect to ${address}: ${reason}`, {
    cause,
    refused,
  });
}

/** The peer accepted a socket, and did not serve HTTP/2 on it. */
export class VersionError extends UnreachableError {}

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

/** Node reports every address that it tried. */
function hasSeveral(error: unknown): error is AggregateError {
  return error instanceof AggregateError && error.errors.length > 0;
}

/** Deno and Bun report only one address. */
async function refusesEverywhere(address: string, lookup: Lookup | undefined): Promise<boolean> {
  const at = address.lastIndexOf(":");
  const hostname = address.slice(0, at).replace(/^\[|\]$/g, "");
  const port = Number(address.slice(at + 1));
  // Even a repeated import takes turns of the event loop, in which Deno polls no socket.
  if (parseIp(hostname) !== undefined) return true;
  const { connect } = await import("node:net");
  const found = await (lookup ?? lookupAll)(hostname).catch(() => []);
  if (found.length < 2) return true;
  const signal = AbortSignal.timeout(CONFIRM_TIMEOUT_MS);
  for (const { address: host } of found) {
    const refuses = await new Promise<boolean>((resolve) => {
      const socket = connect({ host, port });
      const finish = (refuses: boolean) => {
        signal.removeEventListener("abort", onTimeout);
        resolve(refuses);
        socket.destroy();
      };
      const onTimeout = () => finish(false);
      signal.addEventListener("abort", onTimeout, { once: true });
      socket.on("connect", () => finish(false));
      socket.on("error", (error) => finish(isRefused(error)));
    });
    if (!refuses) return false;
  }
  return true;
}

async function lookupAll(hostname: string): Promise<readonly { readonly address: string }[]> {
  const { lookup } = await import("node:dns/promises");
  return await lookup(hostname, { all: true });
}
