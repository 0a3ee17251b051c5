/**
 * Computes exact encoded sizes without encoding, so that packets can be filled to their limit.
 *
 * @module
 */
import { utf8Length } from "../../../kit/pure/utf8_length.ts";
import type { Block, DigestEntry, Packet, Prefix, StreamMessage } from "../messages.ts";
import type { Entry } from "../state/model.ts";

/** Bytes before a message's body. */
export const HEADER_BYTES = 12;

/** Returns the size of a varint. */
export function varintLength(value: number): number {
  let length = 1;
  for (let beyond = 0x80; value >= beyond; beyond *= 0x80) length++;
  return length;
}

/** Returns the size of a length-prefixed string. */
export function stringLength(text: string): number {
  const bytes = utf8Length(text);
  return varintLength(bytes) + bytes;
}

/** Bytes of a digest entry; `idBytes` is the {@link stringLength} of its id. */
export function digestEntryLength(
  entry: Omit<DigestEntry, "id" | "left" | "down" | "want">,
  idBytes: number,
): number {
  return idBytes + varintLength(entry.generation) + varintLength(entry.heartbeat) +
    varintLength(entry.version) + 1;
}

/** Bytes of an entry apart from its version. */
export function entryBodyLength(entry: Entry): number {
  return 1 + stringLength(entry.key) + (entry.deleted ? 0 : stringLength(entry.value));
}

/** Bytes of a block with all its entries. */
export function blockLength(block: Block): number {
  let bytes = stringLength(block.id) + varintLength(block.generation) + stringLength(block.addr) +
    1 + varintLength(block.heartbeat) + varintLength(block.from) +
    varintLength(block.entries.length);
  let version = block.from;
  for (const entry of block.entries) {
    bytes += varintLength(entry.version - version) + entryBodyLength(entry);
    version = entry.version;
  }
  return bytes;
}

/** Returns the size of a message prefix. */
export function prefixLength(prefix: Prefix): number {
  const { source, known, exchange } = prefix;
  return stringLength(source.id) + varintLength(source.generation) + stringLength(source.addr) +
    varintLength(known) + varintLength(exchange);
}

/** Returns the size of a packet, or of a stream frame without its length prefix. */
export function encodedLength(message: Packet | StreamMessage): number {
  if (message.type === "reject") {
    return HEADER_BYTES + 1 + varintLength(message.a) + varintLength(message.b);
  }
  const before = HEADER_BYTES + prefixLength(message);
  switch (message.type) {
    case "syn":
      return before + digestLength(message.digest);
    case "synAck":
      return before + sectionLength(message.digest) + deltaLength(message.delta);
    case "ack":
      return before + sectionLength(message.wants) + deltaLength(message.delta);
    case "fin":
      return before + deltaLength(message.delta);
    case "join":
    case "sync":
      return before + stringLength(message.label) + 1 + sectionLength(message.digest) +
        deltaLength(message.delta);
    case "joinReply":
    case "leave":
      return before + stringLength(message.label) + 1 + deltaLength(message.delta);
    case "leaveAck":
      return before;
    default:
      return message satisfies never;
  }
}

/** Bytes of digest entries. */
export function digestLength(digest: readonly DigestEntry[]): number {
  return digest.reduce((sum, entry) => sum + digestEntryLength(entry, stringLength(entry.id)), 0);
}

/** Bytes of blocks. */
export function deltaLength(delta: readonly Block[]): number {
  return delta.reduce((sum, block) => sum + blockLength(block), 0);
}

function sectionLength(digest: readonly DigestEntry[]): number {
  const bytes = digestLength(digest);
  return varintLength(bytes) + bytes;
}
