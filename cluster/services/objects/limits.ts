/**
 * The limits of objects. `docs/reference/objects.md` says what happens beyond each.
 *
 * @module
 */

/** Bytes in a mebibyte. */
export const MIB: number = 1024 * 1024;

/** How long a peer or a client may take to respond. */
export const REQUEST_TIMEOUT_MS = 10_000;
/** How long a request waits for its object, and an object for a write to commit. */
export function maxWaitMs({ failoverMs }: { readonly failoverMs: number }): number {
  return Math.max(REQUEST_TIMEOUT_MS, failoverMs);
}
/** How long a move holds new events at a time, so that the running handlers can end. */
export const MAX_HOLD_MS = 2_000;
/** How long a handoff waits for handlers, `stop` and commits together. */
export const DRAIN_TIMEOUT_MS = 5_000;
/** A shutdown keeps this much of its time for that drain, and for the handoff. Its data is copied meanwhile. */
export const SHUTDOWN_RESERVE_MS = 8_000;
/**
 * How long an owner waits for the gateways, before it serves and before it releases a partition.
 */
export const GATEWAY_TIMEOUT_MS = 1_000;
/** The default of `alarmConcurrency`. */
export const ALARM_CONCURRENCY = 256;
/** Alarms that wait this long for their turn are reported. */
export const ALARM_BACKLOG_MS = 60_000;
/** An `alarm` handler that runs for this long is reported. */
export const HUNG_ALARM_MS = 600_000;
/** Interval at which all deadlines are checked, so that no request needs its own timer. */
export const TICK_MS = 250;

/** Limits the requests in progress in one object, a caller's window of calls to it, and the other requests in a gateway's queue for one partition. */
export const MAX_REQUESTS = 1_000;
/** Limits the requests that a move holds for one object, which do not count toward {@link MAX_REQUESTS}, and the calls that wait in one object or queue. */
export const MAX_HELD_REQUESTS = 10_000;
/** Limits the requests that all moves of a member hold together. */
export const MAX_HELD_BYTES: number = 64 * MIB;
/** However little memory a member has, it runs this many busy objects before it refuses another. */
export const MIN_OBJECTS_BEFORE_REFUSAL = 50_000;
/** Limits the arguments of a call, its result, and a socket message. */
export const MAX_MESSAGE_BYTES: number = 16 * MIB;
/** Limits a kind, a key, and the name of an entry or alarm. */
export const MAX_NAME_LENGTH = 1_024;
