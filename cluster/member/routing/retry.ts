/**
 * The retry policy of `forward()` and of clients. Also runs in browsers.
 *
 * @module
 */
import { exponentialBackoffMs, withEqualJitter } from "../../../kit/pure/backoff.ts";
import { ClusterError } from "../../coordination/errors.ts";

/** Marks a 503 whose request was not executed. Its value is the rejecting member's view version. */
export const EPOCH_HEADER = "x-cluster-epoch";

/** Error codes (Node, Bun) and messages (Deno) for a connection that was never established. */
const UNREACHED =
  /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN|UND_ERR_CONNECT_TIMEOUT|ConnectionRefused|FailedToOpenSocket)$/;
const UNREACHED_MESSAGE = /^error sending request for url \S+ client error \(Connect\)/;
/** The same for one that broke. 14 is `UNAVAILABLE` of gRPC; browsers do not tell the two apart. */
const BROKEN =
  /^(ECONNRESET|EPIPE|ETIMEDOUT|E(HOST|NET)UNREACH|UND_ERR_SOCKET|ConnectionClosed|14)$/;
const BROKEN_MESSAGE =
  /^(fetch failed|Failed to fetch|Load failed|NetworkError|network error|error (sending request|reading a body))/;

/** Classifies a failed call; `undefined` for an application error. */
export function outcomeOf(error: unknown): "not-done" | "unknown" | undefined {
  if (error instanceof ClusterError) return error.outcome;
  let outcome: "unknown" | undefined;
  for (const one of causesOf(error)) {
    const { code = "", syscall } = one as { code?: string; syscall?: string };
    if (syscall === "connect" || UNREACHED.test(code) || UNREACHED_MESSAGE.test(one.message)) {
      return "not-done";
    }
    if (BROKEN.test(code) || BROKEN_MESSAGE.test(one.message)) outcome = "unknown";
  }
  return outcome;
}

/** The message of the root cause. Outer messages are often just `fetch failed`. */
export function rootMessageOf(error: unknown): string {
  return causesOf(error).findLast(({ message }) => message !== "")?.message ?? String(error);
}

function causesOf(error: unknown): readonly Error[] {
  const causes: Error[] = [];
  for (let one = error; one instanceof Error && causes.length < 8; one = one.cause) {
    causes.push(one);
  }
  return causes;
}

/** The epoch of a response that rejects a request unexecuted; otherwise `undefined`. */
export function refusedAt(response: Response): number | undefined {
  const epoch = response.status === 503 ? response.headers.get(EPOCH_HEADER) : null;
  return epoch !== null && /^\d{1,16}$/.test(epoch) ? Number(epoch) : undefined;
}

/** Whether a method changes nothing (RFC 9110, 9.2.1). A PUT that is repeated late can undo another's. */
export function isSafe(method: string): boolean {
  return method === "GET" || /^(GET|HEAD|OPTIONS)$/i.test(method);
}

/** Exponential backoff with jitter, from 20 ms to 1 s. */
export function backoffMs(failures: number, random: () => number = Math.random): number {
  return withEqualJitter(exponentialBackoffMs(40, failures, 1_000), random());
}

/** Resolves after `forMs`, when `signal` aborts, or at the next change. */
export function pause(
  forMs: number,
  signal: AbortSignal,
  subscribe?: (change: () => void) => () => void,
): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) return resolve();
    const wake = () => {
      clearTimeout(timer);
      unsubscribe?.();
      signal.removeEventListener("abort", wake);
      resolve();
    };
    const timer = setTimeout(wake, forMs);
    const unsubscribe = subscribe?.(wake);
    signal.addEventListener("abort", wake);
  });
}
