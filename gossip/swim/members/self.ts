import { type Endpoint, formatAddress } from "./address.ts";
import { generationTag } from "./generation.ts";
import type { Address } from "../../strategy.ts";

/**
 * The highest accepted incarnation, so that no memberlist node wraps its uint32. A node can refute
 * any accusation below it.
 */
export const MAX_INCARNATION = 0xffff_0000;
/** A process that counters a generation increase within this time is considered running. */
const RAISE_AGAIN_MS = 10 * 60_000;

/** Options of {@link Self}. */
export interface SelfOptions {
  readonly name: string;
  readonly endpoint: Endpoint;
  readonly generation: number;
  /** Whether the generation is advertised. */
  readonly announce: boolean;
}

/**
 * The local identity: name, address, generation, and the incarnation that only this node may raise.
 */
export class Self {
  readonly name: string;
  readonly addr: Uint8Array;
  readonly port: number;
  /** `addr` and `port` as text. */
  readonly address: Address;
  /** Once set, dead messages about this node are accepted and alive messages are ignored. */
  leaving = false;
  readonly #announce: boolean;
  #incarnation = 0;
  #generation: number;
  #meta: Uint8Array | undefined;
  #raisedAt = -Infinity;

  constructor(options: SelfOptions) {
    this.name = options.name;
    this.addr = options.endpoint.addr;
    this.port = options.endpoint.port;
    this.address = formatAddress(options.endpoint)!;
    this.#announce = options.announce;
    this.#generation = options.generation;
    this.#meta = options.announce ? generationTag(options.generation) : undefined;
  }

  /** The generation, announced or not. */
  get generation(): number {
    return this.#generation;
  }

  /** The generation that peers know; `undefined` unless it is announced. */
  get announcedGeneration(): number | undefined {
    return this.#announce ? this.#generation : undefined;
  }

  /** The latest incarnation. */
  get incarnation(): number {
    return this.#incarnation;
  }

  /** The metadata that carries the generation. */
  get meta(): Uint8Array | undefined {
    return this.#meta;
  }

  /**
   * Raises the incarnation above both its current value and `accused`, saturating at
   * {@link MAX_INCARNATION}.
   */
  raiseIncarnation(accused: number): number {
    const next = Math.max(this.#incarnation, accused) + 1;
    this.#incarnation = Math.min(next, MAX_INCARNATION);
    return this.#incarnation;
  }

  /** Whether that generation of the local name would supersede this one. */
  isSupersededBy(generation: number | undefined): generation is number {
    return this.#announce && generation !== undefined && generation >= this.#generation;
  }

  /**
   * Raises the local generation above another process's.
   *
   * @param contested Whether that process appears to run at another address. If so, a second increase is denied until it has been
   * quiet for ten minutes; otherwise two duplicates would keep evicting each other.
   * @returns Whether it was raised.
   */
  raiseGeneration(above: number, now: number, contested: boolean): boolean {
    if (contested) {
      const again = now - this.#raisedAt < RAISE_AGAIN_MS;
      this.#raisedAt = now;
      if (again) return false;
    }
    this.#generation = above + 1;
    this.#meta = generationTag(this.#generation);
    return true;
  }
}
