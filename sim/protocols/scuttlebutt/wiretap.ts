import type {
  Packet as DecodedPacket,
  StreamMessage,
} from "../../../gossip/scuttlebutt/messages.ts";
import {
  decodePacket,
  decodeStream,
  encodeFrame,
  encodeStream,
} from "../../../gossip/scuttlebutt/wire/codec.ts";
import { clusterTag } from "../../../gossip/scuttlebutt/wire/frame.ts";
import { sameBytes } from "../../../gossip/swim/members/address.ts";
import type { Facts, Message, Packet, Watcher } from "../../observation.ts";
import { ViolationError } from "../../violation.ts";

/** One in this many messages is re-encoded. Long messages are sampled less often. */
const EVERY = 4;
const SHORT = 2048;
const LONG_EVERY = 16;

/** Receives the messages that a {@link Wiretap} decodes. */
export interface Listener {
  /** Called with each packet as it was sent. */
  packet?(decoded: DecodedPacket, packet: Packet): void;
  /** Called with the messages of each stream request or response. */
  stream?(decoded: readonly StreamMessage[], message: Message): void;
}

/**
 * Decodes Scuttlebutt traffic with the test codec. Invariant `canonical`: messages round-trip to
 * the same bytes, and no packet exceeds the size limit.
 */
export class Wiretap implements Watcher {
  /** The last time that a packet carried entries, in microseconds. */
  lastBlockAt = -Infinity;
  readonly #facts: Facts;
  readonly #limitOf: (name: string) => number;
  readonly #listeners: readonly Listener[];
  readonly #tags = new Map<string, number>();
  #short = 0;
  #long = 0;

  /** `limitOf` returns a node's maximum packet size in bytes. */
  constructor(
    facts: Facts,
    limitOf: (name: string) => number,
    listeners: readonly Listener[],
  ) {
    this.#facts = facts;
    this.#limitOf = limitOf;
    this.#listeners = listeners;
  }

  /** See {@link Watcher.sent}. */
  sent(packet: Packet): void {
    const { from, bytes } = packet;
    if (packet.tampered) return;
    if (bytes.length > this.#limitOf(from.name)) {
      throw new ViolationError("canonical", `${from.name} sends a packet of ${bytes.length} bytes`);
    }
    const tag = this.#tagOf(from.clusterName);
    const decoded = read(from.name, () => decodePacket(bytes, tag));
    if (this.#isSampled(bytes)) check(from.name, bytes, encodeFrame(decoded, tag));
    if ("delta" in decoded && decoded.delta.length > 0) this.lastBlockAt = this.#facts.now;
    for (const listener of this.#listeners) listener.packet?.(decoded, packet);
  }

  /** See {@link Watcher.written}. */
  written(message: Message): void {
    const { from, bytes } = message;
    const tag = this.#tagOf(from.clusterName);
    const decoded = read(from.name, () => decodeStream(bytes, tag));
    if (this.#isSampled(bytes)) check(from.name, bytes, encodeStream(decoded, tag));
    for (const listener of this.#listeners) listener.stream?.(decoded, message);
  }

  #isSampled(bytes: Uint8Array): boolean {
    return bytes.length <= SHORT ? this.#short++ % EVERY === 0 : this.#long++ % LONG_EVERY === 0;
  }

  #tagOf(clusterName: string): number {
    let tag = this.#tags.get(clusterName);
    if (tag === undefined) this.#tags.set(clusterName, tag = clusterTag(clusterName));
    return tag;
  }
}

function read<T>(name: string, decode: () => T): T {
  try {
    return decode();
  } catch (error) {
    throw new ViolationError("canonical", `${name} sent an undecodable message: ${error}`);
  }
}

function check(name: string, sent: Uint8Array, again: Uint8Array): void {
  if (sameBytes(sent, again)) return;
  throw new ViolationError("canonical", `${name} sent a non-canonical encoding`);
}
