/**
 * The limits of objects. `docs/objects.md` says what happens beyond each.
 *
 * @module
 */

/** Bytes in a mebibyte. */
export const MIB: number = 1024 * 1024;

/** How long a request waits for its object, and an object for its change to be saved. */
export const PATIENCE_MS = 10_000;
/** How long a move waits for handlers, `stop` and saving together. */
export const DRAIN_MS = 5_000;
/** How long an owner waits for a word of the gates: before it serves, and before it lets go. */
export const GATEWAY_TIMEOUT_MS = 1_000;
/** How often all deadlines are looked at, so that no request needs a timer. */
export const TICK_MS = 250;

/** Requests that wait at a gate for one partition, and requests under way in one object. */
export const MOST_REQUESTS = 1_000;
/** Live objects of one member. */
export const MOST_OBJECTS = 50_000;
/** Of the arguments of a call, of its result, and of a socket's message. */
export const MOST_MESSAGE_BYTES: number = 16 * MIB;
/** Of a kind, a key, and the name of an entry or an alarm. */
export const MOST_NAME_LENGTH = 1_024;
