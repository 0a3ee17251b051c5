import { parseAddress } from "../../swim/members/address.ts";
import type { Address } from "../../strategy.ts";
import { type MissingRange, packDelta } from "./delta.ts";
import type { Block, DigestEntry, Packet, Source } from "../messages.ts";
import { REJECT_CLUSTER, REJECT_VERSION } from "../messages.ts";
import {
  applyDelta,
  compare,
  type Comparison,
  countEntries,
  type Parts,
  prefixOf,
  send,
} from "../parts.ts";
import { decodePacket } from "../wire/codec.ts";
import { DecodeError } from "../wire/decode_error.ts";
import { refusableSource, WIRE_VERSION } from "../wire/frame.ts";
import { digestEntryLength, encodedLength, stringLength } from "../wire/lengths.ts";

/** Minimum interval between rejections sent to one peer. */
const REFUSAL_MS = 60_000;
/** Maximum peers tracked for rate-limiting rejections. */
const MAX_REFUSED = 256;
/** Bytes reserved for the growth of a digest's length prefix. */
const SECTION_BYTES = 2;

/** Dependencies of {@link Packets}. */
export interface PacketsOptions extends Parts {
  /** Called when a peer's backlog is too large for packets. */
  readonly more: (from: Address) => void;
  /** Called when a peer responds to an exchange that this node started. */
  readonly responded: (source: Source, exchange: number) => void;
}

/**
 * The packet exchange: SYN → SYNACK → ACK, and FIN if the ACK requested entries. Each leg is
 * stateless, and losing one costs a round.
 */
export class Packets {
  readonly #parts: PacketsOptions;
  readonly #refused = new Map<Address, number>();
  #exchange = 0;
  #backlogBytes = 0;

  constructor(options: PacketsOptions) {
    this.#parts = options;
  }

  /** The largest number of bytes that did not fit since the last call. */
  takeBacklogBytes(): number {
    const bytes = this.#backlogBytes;
    this.#backlogBytes = 0;
    return bytes;
  }

  /** Starts an exchange and returns its number. `wants` are requests added to the digest. */
  syn(to: Address, wants: readonly DigestEntry[] = []): number {
    this.#exchange = (this.#exchange + 1) % 2 ** 31;
    const empty = { type: "syn" as const, ...prefixOf(this.#parts, this.#exchange), digest: [] };
    const digest = this.#digest(this.#freeBytes(empty), wants);
    send(this.#parts, to, { ...empty, digest: digest.entries });
    return this.#exchange;
  }

  /** Handles an inbound packet. */
  receive(bytes: Uint8Array): void {
    const { counts, turn, tag } = this.#parts;
    counts.packetsInbound++;
    counts.packetBytesInbound += bytes.length;
    let packet: Packet;
    try {
      packet = decodePacket(bytes, tag);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      turn.refuse(error.reason, error.message);
      return this.#rejectForeign(bytes, error);
    }
    if (packet.type === "reject") {
      return turn.refuse("rejected", `A peer rejected a packet with code ${packet.code}`);
    }
    countEntries(this.#parts, packet, "Inbound");
    if (!this.#isValidPeer(packet.source)) return;
    switch (packet.type) {
      case "syn":
        return this.#syn(packet);
      case "synAck":
        return this.#synAck(packet);
      case "ack":
        return this.#ack(packet);
      case "fin":
        return this.#apply(packet);
      default:
        packet satisfies never;
    }
  }

  #syn(packet: Packet & { type: "syn" }): void {
    const parts = this.#parts;
    const { missingRanges, wants } = this.#compare(packet);
    const empty = {
      type: "synAck" as const,
      ...prefixOf(parts, packet.exchange),
      digest: [],
      delta: [],
    };
    const freeBytes = this.#freeBytes(empty) - SECTION_BYTES;
    const wantBytes = wants.reduce((sum, want) => sum + lengthOf(want), 0);
    const half = Math.floor(freeBytes / 2);
    const pageBytes = Math.min(half, parts.pager.bytesUpTo(half) + wantBytes);
    const delta = this.#pack(missingRanges, freeBytes - pageBytes);
    const digest = this.#digest(freeBytes - delta.bytes, wants);
    send(parts, packet.source.addr, { ...empty, digest: digest.entries, delta: delta.blocks });
  }

  #synAck(packet: Packet & { type: "synAck" }): void {
    const parts = this.#parts;
    this.#apply(packet);
    parts.responded(packet.source, packet.exchange);
    const { missingRanges, wants } = this.#compare(packet);
    const empty = {
      type: "ack" as const,
      ...prefixOf(parts, packet.exchange),
      wants: [],
      delta: [],
    };
    const freeBytes = this.#freeBytes(empty) - SECTION_BYTES;
    const requested = upTo(Math.floor(parts.settings.maxPacketBytes / 4), wants);
    const delta = this.#pack(missingRanges, freeBytes - requested.bytes);
    send(parts, packet.source.addr, { ...empty, wants: requested.entries, delta: delta.blocks });
  }

  #ack(packet: Packet & { type: "ack" }): void {
    const parts = this.#parts;
    this.#apply(packet);
    if (packet.wants.length === 0) return;
    const { missingRanges } = compare(parts, packet.wants, -1, packet.source);
    const empty = { type: "fin" as const, ...prefixOf(parts, packet.exchange), delta: [] };
    const delta = this.#pack(missingRanges, this.#freeBytes(empty));
    if (delta.blocks.length === 0) return;
    send(parts, packet.source.addr, { ...empty, delta: delta.blocks });
  }

  #compare(packet: Packet & { type: "syn" | "synAck" }): Comparison {
    const { digest, known, source } = packet;
    const { table, more } = this.#parts;
    table.coverage.page(digest, known, table.size - 1);
    const comparison = compare(this.#parts, digest, known, source);
    // Packets carry only nodes that a page lists, so discovering a thousand nodes that way would
    // take a minute.
    if (comparison.more) more(source.addr);
    return comparison;
  }

  #apply({ source, delta }: { source: Source; delta: readonly Block[] }): void {
    if (applyDelta(this.#parts, delta)) this.#parts.more(source.addr);
  }

  #pack(missingRanges: readonly MissingRange[], budget: number): ReturnType<typeof packDelta> {
    const { turn, self, settings: { maxPacketBytes } } = this.#parts;
    const delta = packDelta(missingRanges, { turn, self: self.record, budget, maxPacketBytes });
    this.#backlogBytes = Math.max(this.#backlogBytes, delta.leftBytes);
    return delta;
  }

  /** Builds a digest from the requests (up to half the space) and a page. */
  #digest(
    freeBytes: number,
    wants: readonly DigestEntry[],
  ): { readonly entries: readonly DigestEntry[] } {
    const unknown = upTo(Math.floor(freeBytes / 2), wants.filter(({ want }) => want));
    // The page gives the version of a partly known node. For a different generation, the request
    // takes precedence.
    const page = this.#parts.pager.page(freeBytes - unknown.bytes, wants.map(({ id }) => id));
    const requested = new Set(unknown.entries.map(({ id }) => id));
    const held = page.entries.filter(({ id }) => !requested.has(id));
    return { entries: [...held, ...unknown.entries] };
  }

  #freeBytes(empty: Packet): number {
    return this.#parts.settings.maxPacketBytes - encodedLength(empty);
  }

  /** Whether the sender is another node with a valid address. */
  #isValidPeer({ id, generation, addr }: Source): boolean {
    const { self, table, turn } = this.#parts;
    // A record's address was validated when the record was created.
    if (table.get(id)?.addr !== addr && parseAddress(addr) === undefined) {
      turn.refuse("address", `A peer advertised the invalid address ${addr}`);
      return false;
    }
    if (id !== self.record.id) return true;
    if (addr !== self.record.addr) self.claimed({ generation, version: 0, heartbeat: 0, addr });
    return false;
  }

  #rejectForeign(bytes: Uint8Array, error: DecodeError): void {
    if (error.reason !== "label" && error.reason !== "version") return;
    const to = refusableSource(bytes);
    if (to === undefined || parseAddress(to) === undefined) return;
    const { turn } = this.#parts;
    if (to === this.#parts.self.record.addr) return;
    const last = this.#refused.get(to);
    if (last !== undefined && turn.now - last < REFUSAL_MS) return;
    if (last === undefined && this.#refused.size >= MAX_REFUSED) {
      for (const [address, at] of this.#refused) {
        if (turn.now - at >= REFUSAL_MS) this.#refused.delete(address);
      }
      if (this.#refused.size >= MAX_REFUSED) return;
    }
    this.#refused.set(to, turn.now);
    send(
      this.#parts,
      to,
      error.reason === "label"
        ? { type: "reject", code: REJECT_CLUSTER, a: 0, b: 0 }
        : { type: "reject", code: REJECT_VERSION, a: WIRE_VERSION, b: WIRE_VERSION },
    );
  }
}

/** The first entries that fit. */
function upTo(
  budget: number,
  entries: readonly DigestEntry[],
): { readonly entries: readonly DigestEntry[]; readonly bytes: number } {
  const taken: DigestEntry[] = [];
  let bytes = 0;
  for (const entry of entries) {
    const length = lengthOf(entry);
    if (bytes + length > budget) break;
    taken.push(entry);
    bytes += length;
  }
  return { entries: taken, bytes };
}

function lengthOf(entry: DigestEntry): number {
  return digestEntryLength(entry, stringLength(entry.id));
}
