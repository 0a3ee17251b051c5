import type { Address } from "../../gossip/strategy.ts";
import type { Prng } from "../../kit/pure/prng.ts";
import { between } from "../draw.ts";
import type { Task } from "../../kit/pure/event_heap.ts";
import type { Packet, ProcessInfo } from "../observation.ts";
import type { Simulation } from "../simulation.ts";
import { NetworkConditions } from "./conditions.ts";

/** A process, as the network sees it. */
export interface Endpoint extends ProcessInfo {
  /** Delivers a packet to the process. */
  packet(packet: Packet): void;
}

/** Options of {@link Network}. */
export interface NetworkOptions {
  readonly simulation: Simulation;
  /** Minimum and maximum one-way latency. */
  readonly latencyUs: readonly [number, number];
  /**
   * Whether a packet has a checksum, and so may have its bytes altered. @default {never}
   */
  readonly checksummed?: (packet: Uint8Array) => boolean;
  /** Called for each packet sent. */
  readonly sent?: (packet: Packet) => void;
}

interface Port {
  readonly address: Address;
  /** The current listener. */
  endpoint: Endpoint | undefined;
  /** The slot that listened last. */
  slot: number;
}

class Delivery implements Task {
  readonly #port: Port;
  readonly #packet: Packet;

  constructor(port: Port, packet: Packet) {
    this.#port = port;
    this.#packet = packet;
  }

  run(): void {
    // Addresses are reused, so look up the listener at delivery time.
    this.#port.endpoint?.packet(this.#packet);
  }
}

/** A packet network that can delay, duplicate, reorder, corrupt and drop packets. */
export class Network {
  /** The active network faults. */
  readonly conditions: NetworkConditions;
  readonly #simulation: Simulation;
  readonly #random: Prng;
  readonly #latencyUs: readonly [number, number];
  readonly #checksummed: (packet: Uint8Array) => boolean;
  readonly #sent: ((packet: Packet) => void) | undefined;
  readonly #ports = new Map<Address, Port>();

  constructor(options: NetworkOptions) {
    this.#simulation = options.simulation;
    this.#random = options.simulation.random("network");
    this.#latencyUs = options.latencyUs;
    this.#checksummed = options.checksummed ?? (() => false);
    this.#sent = options.sent;
    this.conditions = new NetworkConditions(
      options.simulation.random("weather"),
      () => options.simulation.now,
    );
  }

  /** Binds an endpoint to its address, replacing any previous listener. */
  listen(endpoint: Endpoint): void {
    const port = this.#port(endpoint.address);
    port.endpoint = endpoint;
    port.slot = endpoint.slot;
  }

  /** Unbinds an endpoint. */
  close(endpoint: Endpoint): void {
    const port = this.#ports.get(endpoint.address);
    if (port?.endpoint === endpoint) port.endpoint = undefined;
  }

  /** Returns the listener at an address. */
  at(address: Address): Endpoint | undefined {
    return this.#ports.get(address)?.endpoint;
  }

  /** Returns the slot that most recently listened at an address, or −1. */
  slotOf(address: Address): number {
    return this.#ports.get(address)?.slot ?? -1;
  }

  /** Samples the one-way latency without faults. */
  latencyUs(): number {
    const [min, max] = this.#latencyUs;
    return between(this.#random, min, max);
  }

  /** Sends a packet. */
  send(from: ProcessInfo, to: Address, bytes: Uint8Array): void {
    const { trace } = this.#simulation;
    const port = this.#port(to);
    trace.integer(from.id);
    trace.integer(port.slot);
    trace.bytes(bytes);
    const packet: Packet = { from, to, bytes, tampered: false };
    this.#sent?.(packet);
    if (this.conditions.isHealthy) return this.#deliver(port, packet, this.latencyUs());
    const linkEffect = this.conditions.linkEffect(from.slot, port.slot, bytes.length);
    const random = this.#random;
    if (linkEffect.cut || random() < linkEffect.loss) return;
    const arriving = linkEffect.corrupted ? this.#corrupted(packet) : packet;
    const { delayUs, heldUs } = linkEffect;
    this.#deliver(port, arriving, Math.max(this.latencyUs() + delayUs, heldUs));
    if (random() < linkEffect.duplicates) {
      const again = { ...arriving, tampered: true };
      this.#deliver(port, again, Math.max(this.latencyUs() + delayUs, heldUs));
    }
    if (linkEffect.echoUs > 0) {
      this.conditions.touch(undefined, this.#simulation.now + linkEffect.echoUs);
      this.#deliver(port, { ...packet, tampered: true }, linkEffect.echoUs);
    }
  }

  #deliver(port: Port, packet: Packet, afterUs: number): void {
    this.#simulation.schedule(this.#simulation.now + afterUs, new Delivery(port, packet));
  }

  // Truncates a packet, or alters a byte if it has a checksum. Packets without one rely on their
  // transport for integrity.
  #corrupted(packet: Packet): Packet {
    const { bytes } = packet;
    const random = this.#random;
    if (this.#checksummed(bytes) && random() < 0.7) {
      const copy = bytes.slice();
      copy[between(random, 0, copy.length - 1)]! ^= 1 << between(random, 0, 7);
      return { ...packet, bytes: copy, tampered: true };
    }
    const cut = bytes.slice(0, between(random, 0, bytes.length - 1));
    return { ...packet, bytes: cut, tampered: true };
  }

  #port(address: Address): Port {
    let port = this.#ports.get(address);
    if (port === undefined) {
      this.#ports.set(address, port = { address, endpoint: undefined, slot: -1 });
    }
    return port;
  }
}
