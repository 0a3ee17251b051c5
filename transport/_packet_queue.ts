/**
 * Outgoing packets: one queue per address, with a shared bound.
 *
 * @module
 */

/** Options of {@link PacketQueue}. */
export interface PacketQueueOptions {
  /** Maximum total packets; the oldest is dropped beyond it. */
  readonly maxPackets: number;
  /** Maximum total bytes; the oldest packets are dropped beyond it. */
  readonly maxBytes: number;
}

/** The result of {@link PacketQueue.push}. */
export interface PushResult {
  /** Packets dropped to make room, the new one included when it alone is too large. */
  readonly dropped: number;
  /** Whether a waiting packet was replaced. */
  readonly replaced: boolean;
}

interface QueuedPacket {
  readonly order: number;
  readonly to: string;
  readonly key: string | undefined;
  bytes: Uint8Array;
}

interface AddressQueue {
  readonly packets: Map<number, QueuedPacket>;
  readonly byKey: Map<string, QueuedPacket>;
}

/** First in, first out per address; the oldest of all is dropped first. Every operation takes constant time per packet. */
export class PacketQueue {
  readonly #maxPackets: number;
  readonly #maxBytes: number;
  /** By order of arrival: the first is the oldest. */
  readonly #all = new Map<number, QueuedPacket>();
  readonly #queues = new Map<string, AddressQueue>();
  #bytes = 0;
  #nextOrder = 0;

  constructor({ maxPackets, maxBytes }: PacketQueueOptions) {
    this.#maxPackets = maxPackets;
    this.#maxBytes = maxBytes;
  }

  /** The number of queued packets. */
  get size(): number {
    return this.#all.size;
  }

  /** The total size of the queued packets. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Whether packets wait for `to`. */
  has(to: string): boolean {
    return this.#queues.has(to);
  }

  /** Adds a packet, or replaces the queued packet with the same key in place. */
  push(to: string, bytes: Uint8Array, key?: string): PushResult {
    const queue = this.#queues.get(to);
    const known = key === undefined ? undefined : queue?.byKey.get(key);
    if (known !== undefined) {
      this.#bytes += bytes.length - known.bytes.length;
      known.bytes = bytes;
      return { dropped: this.#shrink(), replaced: true };
    }
    const packet: QueuedPacket = { order: this.#nextOrder++, to, key, bytes };
    this.#all.set(packet.order, packet);
    this.#bytes += bytes.length;
    const own = queue ?? { packets: new Map(), byKey: new Map() };
    if (queue === undefined) this.#queues.set(to, own);
    own.packets.set(packet.order, packet);
    if (key !== undefined) own.byKey.set(key, packet);
    return { dropped: this.#shrink(), replaced: false };
  }

  /** Dequeues packets for `to` up to both limits, and at least one if any is queued. */
  take(to: string, maxPackets: number, maxBytes: number): Uint8Array[] {
    const taken: Uint8Array[] = [];
    let bytes = 0;
    for (const packet of this.#queues.get(to)?.packets.values() ?? []) {
      if (taken.length === maxPackets) break;
      if (taken.length > 0 && bytes + packet.bytes.length > maxBytes) break;
      bytes += packet.bytes.length;
      taken.push(packet.bytes);
      this.#remove(packet);
    }
    return taken;
  }

  /** Drops all packets and returns their count. */
  clear(): number {
    const dropped = this.#all.size;
    this.#all.clear();
    this.#queues.clear();
    this.#bytes = 0;
    return dropped;
  }

  #shrink(): number {
    let dropped = 0;
    for (const packet of this.#all.values()) {
      if (this.#all.size <= this.#maxPackets && this.#bytes <= this.#maxBytes) break;
      this.#remove(packet);
      dropped++;
    }
    return dropped;
  }

  #remove(packet: QueuedPacket): void {
    this.#all.delete(packet.order);
    this.#bytes -= packet.bytes.length;
    const queue = this.#queues.get(packet.to)!;
    queue.packets.delete(packet.order);
    if (packet.key !== undefined) queue.byKey.delete(packet.key);
    if (queue.packets.size === 0) this.#queues.delete(packet.to);
  }
}
