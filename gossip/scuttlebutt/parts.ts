import type { Address } from "../strategy.ts";
import type { DigestPager } from "./exchange/digest.ts";
import type { MissingRange } from "./exchange/delta.ts";
import type { Block, DigestEntry, Packet, Prefix, Source, StreamMessage } from "./messages.ts";
import type { ScuttlebuttSettings } from "./options.ts";
import type { Self } from "./state/self.ts";
import type { Counts } from "./stats.ts";
import type { NodeTable } from "./state/table.ts";
import type { Turn } from "./turn.ts";
import { encodeFrame } from "./wire/codec.ts";

/** The shared components of one core. */
export interface Parts {
  readonly settings: ScuttlebuttSettings;
  readonly turn: Turn;
  readonly self: Self;
  readonly table: NodeTable;
  readonly pager: DigestPager;
  readonly counts: Counts;
  /** The cluster's name, and its tag. */
  readonly label: string;
  readonly tag: number;
}

/** The result of comparing a peer's digest or digest page with the local state. */
export interface Comparison {
  /** State that the peer is missing. */
  readonly missingRanges: readonly MissingRange[];
  /** Requests for nodes of which the peer has newer state. */
  readonly wants: readonly DigestEntry[];
  /** Whether the peer probably knows more than a page of nodes that are unknown locally. */
  readonly more: boolean;
}

/** Builds the header of an outgoing message. */
export function prefixOf({ self, pager }: Parts, exchange: number): Prefix {
  const { id, generation, addr } = self.record;
  return { source: { id, generation, addr }, known: pager.known, exchange };
}

/** Sends a packet. */
export function send(parts: Parts, to: Address, packet: Packet): void {
  const { turn, counts, tag } = parts;
  const bytes = encodeFrame(packet, tag);
  counts.packetsOutbound++;
  counts.packetBytesOutbound += bytes.length;
  countEntries(parts, packet, "Outbound");
  turn.emit({ type: "send", to, bytes });
}

/** Counts a message's digest and delta entries. */
export function countEntries(
  { counts }: Parts,
  message: Packet | StreamMessage,
  direction: "Inbound" | "Outbound",
): void {
  if ("digest" in message) counts[`digestEntries${direction}`] += message.digest.length;
  if ("wants" in message) counts[`digestEntries${direction}`] += message.wants.length;
  if (!("delta" in message)) return;
  for (const { entries } of message.delta) counts[`deltaEntries${direction}`] += entries.length;
}

/**
 * Compares a digest with the local state, and applies its heartbeats and leave flags. For `known`,
 * see {@link Prefix}. `from` is the sender, which is notified if another generation of its name
 * supersedes it.
 */
export function compare(
  { table, self, pager }: Parts,
  digest: readonly DigestEntry[],
  known: number,
  from: Source,
): Comparison {
  const missingRanges: MissingRange[] = [];
  const wants: DigestEntry[] = [];
  let held = 0;
  let unknown = 0;
  for (const entry of digest) {
    if (entry.want) {
      if (entry.id === self.record.id) self.claimed(entry);
      serve(entry, true);
      continue;
    }
    held++;
    switch (table.observe(entry)) {
      case "unknown":
        unknown++;
        wants.push({
          ...entry,
          heartbeat: 0,
          version: 0,
          left: false,
          down: false,
          want: true,
        });
        break;
      case "behind": {
        const { version, heartbeat, left, down } = table.get(entry.id)!;
        wants.push({ ...entry, version, heartbeat, left, down });
        break;
      }
      case "older":
        serve(entry, true);
        break;
      case "ahead":
        serve(entry, false);
        break;
      case "same":
      case "ignored":
    }
    if (entry.id === from.id) notifySuperseded(entry);
  }
  // A node omitted from a full digest is unknown to the sender.
  if (held === known) {
    const listed = new Set(digest.map(({ id }) => id));
    for (const record of table.records) {
      if (!listed.has(record.id) && table.isAdvertised(record)) {
        missingRanges.push({ record, from: 0, unknown: true });
      }
    }
  }
  // Take the lower estimate: the reported count may be false, and the page is biased towards new
  // nodes.
  const missing = Math.min(known - pager.known, unknown / held * known);
  return { missingRanges, wants, more: missing > held };

  /**
   * Notifies a sender that another record has its name. That record may be unlisted or removed, so
   * the sender would not otherwise learn why it is ignored. A later generation is sent as a
   * request, to which the sender responds by raising its generation. The same generation at another
   * address is sent with that address, to the same effect; otherwise the sender's heartbeats would
   * keep the wrong address alive.
   */
  function notifySuperseded(entry: DigestEntry): void {
    const generation = table.latestOf(entry.id);
    if (generation === undefined || generation < entry.generation) return;
    if (generation === entry.generation) {
      const record = table.get(entry.id);
      if (record === undefined || record.addr === from.addr) return;
      if (record === self.record || missingRanges.some((range) => range.record === record)) return;
      missingRanges.push({ record, from: record.version, unknown: true });
      return;
    }
    const { left = false, down = true } = table.get(entry.id) ?? {};
    wants.push({ ...entry, heartbeat: 0, version: 0, left, down, generation, want: true });
  }

  function serve({ id, generation, version }: DigestEntry, unknown: boolean): void {
    const record = table.get(id);
    if (record === undefined || record.generation < generation) return;
    // Even after leaving, send the local record to peers that hold an older generation.
    const advertised = unknown ? table.isAdvertised(record) : table.isListed(record);
    if (!advertised && record !== self.record) return;
    missingRanges.push({ record, from: unknown ? 0 : version, unknown });
  }
}

/** Applies a delta. Returns whether the sender's backlog is too large for packets. */
export function applyDelta({ table }: Parts, delta: readonly Block[]): boolean {
  let more = false;
  for (const block of delta) {
    table.apply(block);
    more ||= block.more;
  }
  return more;
}
