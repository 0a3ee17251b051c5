import type { NodeId } from "../core/entry.ts";
import { addressProblem } from "../member_address.ts";

/** Bounds the addresses of non-members, since any peer can invent IDs. */
const MAX_ADVERTISED = 1_024;

/**
 * Rotates through a member's addresses on failure: configured, last advertised, then user-supplied.
 */
export class AddressBook {
  #configured: ReadonlyMap<NodeId, string> = new Map();
  readonly #advertised: Map<NodeId, string>;
  readonly #fallbacks: ReadonlyMap<NodeId, string>;
  /** Failed dials per member, which select the next address. */
  readonly #failedDials = new Map<NodeId, number>();

  /**
   * Creates an address book with no configured members.
   *
   * @param advertised Addresses advertised to a previous incarnation of this node.
   * @param fallbacks User-supplied addresses.
   */
  constructor(
    advertised: Iterable<readonly [NodeId, string]>,
    fallbacks: Iterable<readonly [NodeId, string]>,
  ) {
    this.#advertised = new Map(advertised);
    this.#fallbacks = new Map(fallbacks);
  }

  /** The configured addresses. */
  get members(): ReadonlyMap<NodeId, string> {
    return this.#configured;
  }

  /** Returns the address to dial next for a node. */
  of(id: NodeId): string | undefined {
    const all = new Set(
      [this.#configured.get(id), this.#advertised.get(id), this.#fallbacks.get(id)].filter(Boolean),
    );
    return [...all][(this.#failedDials.get(id) ?? 0) % all.size];
  }

  /** Applies a configuration. A changed address is tried first. */
  configure(addresses: ReadonlyMap<NodeId, string>): void {
    for (const [id, address] of addresses) {
      if (this.#configured.get(id) !== address) this.#failedDials.delete(id);
    }
    for (const id of this.#failedDials.keys()) if (!addresses.has(id)) this.#failedDials.delete(id);
    this.#configured = addresses;
  }

  /** Records an advertised address. */
  announced(id: NodeId, address: string): void {
    if (addressProblem(address) !== undefined) return;
    this.#advertised.delete(id);
    if (this.#advertised.size >= MAX_ADVERTISED) {
      const nonMember = this.#advertised.keys().find((known) => !this.#configured.has(known));
      if (nonMember !== undefined) this.#advertised.delete(nonMember);
    }
    this.#advertised.set(id, address);
  }

  /** Drops a former member's advertised address. It advertises one again with each new stream. */
  forget(id: NodeId): void {
    this.#advertised.delete(id);
  }

  /** Rotates to the next address after a failed dial, unless another stream already has. */
  dialFailed(id: NodeId, address: string): void {
    if (this.of(id) === address) this.#failedDials.set(id, (this.#failedDials.get(id) ?? 0) + 1);
  }
}
