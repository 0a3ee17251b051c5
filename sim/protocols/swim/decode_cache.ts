import type { PacketMessage } from "../../../gossip/swim/messages.ts";
import { MessageType } from "../../../gossip/swim/wire/message_type.ts";
import { decodeMessage } from "../../../gossip/swim/wire/messages_codec.ts";

/** Size of the direct-mapped cache. Must be a power of two. */
const SLOTS = 8192;
/** The message types that are retransmitted as gossip. Others are sent once. */
const GOSSIP_TYPES: ReadonlySet<number> = new Set([
  MessageType.alive,
  MessageType.suspect,
  MessageType.dead,
  MessageType.user,
]);

interface CacheEntry {
  readonly bytes: Uint8Array;
  readonly message: PacketMessage;
}

/**
 * Caches decoded gossip, since a cluster of n nodes sends each update about n log n times. Equal
 * bytes yield the same frozen message.
 */
export class DecodeCache {
  readonly #slots: (CacheEntry | undefined)[] = new Array(SLOTS).fill(undefined);

  /** The message in `bytes[start, end)`. @throws {DecodeError} As `decodeMessage` does. */
  message(bytes: Uint8Array, start: number, end: number): PacketMessage {
    if (!GOSSIP_TYPES.has(bytes[start]!)) return decodeMessage(bytes.subarray(start, end));
    const slot = slotOf(bytes, start, end);
    const cached = this.#slots[slot];
    if (cached !== undefined && equals(cached.bytes, bytes, start, end)) return cached.message;
    const copy = bytes.slice(start, end);
    const message = decodeMessage(copy);
    this.#slots[slot] = { bytes: copy, message };
    return message;
  }
}

// FNV-1a of four bytes at a time, its halves folded.
function slotOf(bytes: Uint8Array, start: number, end: number): number {
  let hash = 0x811c_9dc5 ^ end - start;
  let at = start;
  for (; at + 4 <= end; at += 4) {
    const word = bytes[at]! | bytes[at + 1]! << 8 | bytes[at + 2]! << 16 | bytes[at + 3]! << 24;
    hash = Math.imul(hash ^ word, 0x0100_0193);
    hash ^= hash >>> 15;
  }
  for (; at < end; at++) hash = Math.imul(hash ^ bytes[at]!, 0x0100_0193);
  return (hash ^ hash >>> 16) & SLOTS - 1;
}

function equals(known: Uint8Array, bytes: Uint8Array, start: number, end: number): boolean {
  if (known.length !== end - start) return false;
  for (let i = 0; i < known.length; i++) if (known[i] !== bytes[start + i]) return false;
  return true;
}
