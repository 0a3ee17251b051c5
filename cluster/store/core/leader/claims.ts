/**
 * The claims of `getOrSet`: replicated entries, so that they survive a change of leader.
 *
 * A claim gives its owner the right to compute a key for a while. Its token proves that the key
 * has not been written or deleted since, and a computed value is stored only with that token. A
 * caller that takes over from a slow owner shares the token, so the first to finish stores its value.
 *
 * @module
 */
import type { Write } from "../change.ts";
import { CLAIMS } from "../keys.ts";
import type { LogTail } from "./log_tail.ts";

/** In place of a token: a claim that protocol 2 has stored, which no fill requires. */
export const NO_TOKEN = 0;
/** In place of a token: asks for one. */
export const NEW_TOKEN = -1;
/** How long a token outlives its last renewal. */
const TOKEN_TTL_MS = 3_600_000;

/** A decoded claim. */
export interface Claim {
  readonly token: number;
  /** A JSON string. */
  readonly owner: string;
  /** The wall time from which another caller may take over. */
  readonly untilMs: number;
}

/** A key's claim at the end of the log. */
export function claimOf(tail: LogTail, key: string): Claim | undefined {
  if (!tail.mayHaveClaims) return undefined;
  const { text, expiresAtMs } = tail.get(CLAIMS + key);
  if (text === null) return undefined;
  if (!text.startsWith("[")) return { token: NO_TOKEN, owner: text, untilMs: expiresAtMs };
  const [token, owner, untilMs] = JSON.parse(text) as [number, string, number];
  return { token, owner, untilMs };
}

/** The write that stores a key's claim. */
export function claimWrite(key: string, { token, owner, untilMs }: Claim): Write {
  return token === NO_TOKEN
    ? [CLAIMS + key, owner, untilMs]
    : [CLAIMS + key, JSON.stringify([token, owner, untilMs]), untilMs + TOKEN_TTL_MS];
}

/** Whether a request names a token that its key's claim no longer has. */
export function isRevoked(claim: Claim | undefined, token: number): boolean {
  return token > 0 && claim?.token !== token;
}

/** The writes that revoke the claims of all keys with a prefix. */
export function revokeAll(tail: LogTail, prefix: string): Write[] {
  const start = CLAIMS + prefix;
  const committed = tail.replica.entries.keysOf(CLAIMS).filter((key) => key.startsWith(start));
  return [...new Set([...committed, ...tail.pendingKeys(start)])].map((key) => [key, null]);
}
