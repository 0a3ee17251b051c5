/**
 * Names the limiters that have no `name`, by their settings and order of creation.
 *
 * @module
 */
import process from "node:process";
import { isDevelopment, redeclareInProcess } from "../../cluster/member/handles/redeclarations.ts";
import type { ReadyHost } from "../_host.ts";

/** More unnamed limiters with equal settings mean that each request creates one, which would limit nothing. */
const MAX_EQUAL_LIMITERS = 32;
const TOO_MANY =
  `${MAX_EQUAL_LIMITERS} unnamed limiters have the same window and limit: create each limiter once at startup, or pass { name }`;

/** The limiter that last took each name, for each member or client. */
const claims = new WeakMap<ReadyHost, Map<string, { isReplaced: boolean }>>();
let hasWarned = false;

/**
 * Call it while the limiter is created. One that Vite creates again takes its predecessor's name.
 *
 * @returns A function that takes the first free name, and throws if there is none.
 */
export function defaultName(settings: string): (host: ReadyHost) => string {
  const claim = { isReplaced: false };
  redeclareInProcess(`limiter ${settings}`)(() => claim.isReplaced = true);
  const nameOf = (position: number): string => `rate-limit:${settings}:${position}`;
  return (host) => {
    const taken = claims.get(host) ?? new Map<string, typeof claim>();
    for (let position = 1; position <= MAX_EQUAL_LIMITERS; position++) {
      const name = nameOf(position);
      if (taken.get(name)?.isReplaced === false) continue;
      claims.set(host, taken.set(name, claim));
      return name;
    }
    if (!isDevelopment()) throw new Error(`Cannot create a rate limit store as ${TOO_MANY}`);
    // Other development servers reload modules too, which cannot be told from a request.
    if (!hasWarned) process.emitWarning(`Further limiters share their counters, as ${TOO_MANY}`);
    hasWarned = true;
    return nameOf(MAX_EQUAL_LIMITERS);
  };
}
