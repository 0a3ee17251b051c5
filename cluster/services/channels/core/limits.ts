/**
 * The bounds of channels. Sizes count a message's characters as JSON, plus {@link OVERHEAD_BYTES}.
 *
 * @module
 */
import { ClusterError } from "../../../coordination/errors.ts";

const MIB = 1024 * 1024;

export const MAX_NAME_LENGTH = 200;
export const MAX_MESSAGE_LENGTH: number = 4 * MIB;
/** Per member. It also bounds the channels that a member tracks for each peer. */
export const MAX_SUBSCRIPTIONS = 100_000;
/** The channels of all clients of one member, each counted for every client. */
export const MAX_CLIENT_SUBSCRIPTIONS = 50_000;
export const OVERHEAD_BYTES = 64;
/** The cost of a waiting message for each subscriber, beyond the one copy that they share. */
export const REFERENCE_BYTES = 8;
/** What a member may publish in one turn of the event loop. */
export const MAX_TURN_BYTES: number = 16 * MIB;
/** The most that may wait in a member's outbox. */
export const MAX_OUTBOX_BYTES: number = 128 * MIB;
/** The outbox releases this much at a time, so a peer is waited for while it takes this much a second. */
export const OUTBOX_SLICE_BYTES: number = MIB;
/** A batch ends at this size, and a peer acknowledges once per this size. */
export const BATCH_BYTES: number = 256 * 1024;
/** `publish()` waits while a peer has more than this to acknowledge. */
export const CONGESTED_BYTES: number = 4 * MIB;
/** How long one peer may delay `publish()` or `close()`. */
export const MAX_DELAY_MS = 1_000;
/** What may wait for one peer, client or listener. Beyond it the backlog is dropped. */
export const MAX_BACKLOG_BYTES: number = 32 * MIB;
/** What may wait for all listeners of a member or client together, and for all clients of a member. */
export const MAX_TOTAL_BACKLOG_BYTES: number = 128 * MIB;
/** A link is reset after this many ticks of silence. Together they last two leases. */
export const TIMEOUT_TICKS = 4;
/** The timeout of a silent peer with `gossip()`, whose lease never expires. */
export const GOSSIP_TIMEOUT_MS = 5_000;

export function isChannelName(name: unknown): boolean {
  return typeof name === "string" && name !== "" && name.length <= MAX_NAME_LENGTH;
}

/** The error for a message beyond {@link MAX_OUTBOX_BYTES}. */
export function outboxFull(): ClusterError {
  return new ClusterError(
    "overloaded",
    `Cannot publish as at most ${MAX_OUTBOX_BYTES} bytes may wait to be sent: lower the rate`,
  );
}
