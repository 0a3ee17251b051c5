import { exponentialBackoffMs } from "../../../../kit/pure/backoff.ts";

const MAX_BACKOFF_MS = 3_600_000;

/**
 * Returns the delay before the next attempt. It doubles with each attempt, up to an hour or to
 * `backoffMs` if that is longer. Jitter takes off up to half, and comes from a hash of the token,
 * since a core draws no random numbers.
 */
export function retryDelayMs(backoffMs: number, attempt: number, token: number): number {
  const limitMs = Math.max(MAX_BACKOFF_MS, backoffMs);
  const jitter = (Math.imul(token, 0x9e3779b1) >>> 0) / 2 ** 33;
  return Math.ceil(
    exponentialBackoffMs(backoffMs, Math.min(attempt - 1, 32), limitMs) * (1 - jitter),
  );
}
