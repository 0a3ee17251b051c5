/**
 * The body of one request with packets.
 *
 * @module
 */
import type { Counters } from "../_counters.ts";
import { FrameReader } from "../frame.ts";
import type { UntrustedBodies } from "./untrusted_bodies.ts";

/** Options of {@link PacketReceiver}. */
export interface PacketReceiverOptions {
  readonly maxPacketBytes: number;
  readonly maxBodyBytes: number;
  readonly counters: Counters;
  /** The shared byte count of all bodies being received. */
  readonly receiving: { bytes: number };
  /** The limit on `receiving.bytes`. */
  readonly maxReceivingBytes: number;
  /** A further limit, for a member with a secret. */
  readonly untrusted: UntrustedBodies | undefined;
  /** Receives each packet. */
  readonly packet: (bytes: Uint8Array) => void;
}

/** Delivers each packet as soon as it is complete, even if the rest of the body is malformed. */
export class PacketReceiver {
  /** Called when the request must end to make room for newer ones. */
  onEvicted: () => void = () => {};
  readonly #options: PacketReceiverOptions;
  readonly #reader: FrameReader;
  #bytes = 0;

  constructor(options: PacketReceiverOptions) {
    this.#options = options;
    this.#reader = new FrameReader({ maxFrameBytes: options.maxPacketBytes });
    options.untrusted?.add(this);
  }

  /** Consumes a chunk. Returns a status if the body is rejected. */
  push(chunk: Uint8Array): 400 | 503 | undefined {
    this.#bytes += chunk.length;
    const { receiving, maxReceivingBytes, maxBodyBytes } = this.#options;
    receiving.bytes += chunk.length;
    if (this.#bytes > maxBodyBytes) return 400;
    if (receiving.bytes > maxReceivingBytes) return 503;
    if (this.#options.untrusted?.charge(this, chunk.length) === false) return 503;
    try {
      for (const packet of this.#reader.push(chunk)) {
        this.#options.counters.packetsReceived++;
        this.#options.counters.bytesReceived += packet.length;
        this.#options.packet(packet);
      }
    } catch {
      return 400;
    }
    return this.#reader.failure === undefined ? undefined : 400;
  }

  /** Returns the response status at the end of the body. */
  end(): 200 | 400 {
    return this.#reader.end() ? 200 : 400;
  }

  /** Subtracts this body from the shared byte count. */
  release(): void {
    this.#options.untrusted?.delete(this);
    this.#options.receiving.bytes -= this.#bytes;
    this.#bytes = 0;
  }
}
