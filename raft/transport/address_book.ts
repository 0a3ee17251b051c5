import type { NodeId } from "../core/entry.ts";
import { addressFault } from "../member_address.ts";

/** Bounds the addresses of non-members, since any peer can invent IDs. */
const MAX_HEARD = 1_024;

/**
 * Rotates through a member's addresses on failure: configured, last advertised, then user-supplied.
 */
export class AddressBook {
  #configured: ReadonlyMap<NodeId, string> = new Map();
  readonly #heard: Map<NodeId, string>;
  readonly #given: ReadonlyMap<NodeId, string>;
  /** Failed dials per member, which select the next address. */
  readonly #misses = new Map<NodeId, number>();

  /**
   * Begins without a configuration.
   *
   * @param heard Addresses advertised to a previous incarnation of this node.
   * @param given User-supplied addresses.
   */
  constructor(
    heard: Iterable<readonly [NodeId, string]>,
    given: Iterable<readonly [NodeId, string]>,
  ) {
    this.#heard = new Map(heard);
    this.#given = new Map(given);
  }

  /** The configured addresses. */
  get members(): ReadonlyMap<NodeId, string> {
    return this.#configured;
  }

  /** Where to dial a node now. */
  of(id: NodeId): string | undefined {
    const all = new Set(
      [this.#configured.get(id), this.#heard.get(id), this.#given.get(id)].filter(Boolean),
    );
    return [...all][(this.#misses.get(id) ?? 0) % all.size];
  }

  /** Applies a configuration. A changed address is tried first. */
  configure(addresses: ReadonlyMap<NodeId, string>): void {
    for (const [id, address] of addresses) {
      if (this.#configured.get(id) !== address) this.#misses.delete(id);
    }
    for (const id of this.#misses.keys()) if (!addresses.has(id)) this.#misses.delete(id);
    this.#configured = addresses;
  }

  /** Records an advertised address. */
  announced(id: NodeId, address: string): void {
    if (addressFault(address) !== undefined) return;
    this.#heard.delete(id);
    if (this.#heard.size >= MAX_HEARD) {
      const stranger = this.#heard.keys().find((known) => !this.#configured.has(known));
      if (stranger !== undefined) this.#heard.delete(stranger);
    }
    this.#heard.set(id, address);
  }

  /** A node was not found at an address: the next one is tried, unless another stream has moved on already. */
  missed(id: NodeId, address: string): void {
    if (this.of(id) === address) this.#misses.set(id, (this.#misses.get(id) ?? 0) + 1);
  }
}
