import type { Address } from "../../strategy.ts";
import type { Source } from "../messages.ts";
import type { NodeRecord } from "../state/record.ts";
import type { NodeTable } from "../state/table.ts";

/** Rounds in which an address is contacted again, after which the failure detector decides. */
const RETRIES = 6;
/** Maximum addresses that are checked at a time. */
const MAX_ADDRESSES = 64;

/** Dependencies of {@link SharedAddresses}. */
export interface SharedAddressesOptions {
  readonly table: NodeTable;
  /** Starts a packet exchange, and returns its number. */
  readonly syn: (to: Address) => number;
}

interface Check {
  /** The live nodes at the address when the check began. */
  readonly records: readonly NodeRecord[];
  /** The first exchange of the check. A response to an earlier one may be the predecessor's. */
  readonly exchange: number;
  retriesLeft: number;
}

/**
 * Marks a crashed node down once its address has passed to another name. An address that live nodes
 * share is contacted, and the name in its response shows that the others are gone. Gossip alone
 * cannot show that, as it may deliver the predecessor last.
 */
export class SharedAddresses {
  readonly #parts: SharedAddressesOptions;
  readonly #claimed = new Set<Address>();
  readonly #checks = new Map<Address, Check>();

  constructor(options: SharedAddressesOptions) {
    this.#parts = options;
  }

  /** Notes the address of a node that has become live. */
  claimed(address: Address): void {
    this.#claimed.add(address);
  }

  /** Checks the addresses noted in this step, in one scan of the table. */
  check(): void {
    if (this.#claimed.size === 0) return;
    const { table, syn } = this.#parts;
    const live = [...table.records].filter((one) =>
      this.#claimed.has(one.addr) && table.isLive(one)
    );
    this.#claimed.clear();
    for (const [address, records] of Map.groupBy(live, ({ addr }) => addr)) {
      if (records.length < 2) continue;
      if (!this.#checks.has(address) && this.#checks.size >= MAX_ADDRESSES) continue;
      this.#checks.set(address, { records, exchange: syn(address), retriesLeft: RETRIES });
    }
  }

  /** Contacts the addresses that have not responded. */
  round(): void {
    for (const [address, check] of this.#checks) {
      if (check.retriesLeft-- > 0) this.#parts.syn(address);
      else this.#checks.delete(address);
    }
  }

  /** Handles the response to an exchange that this node started. */
  responded({ id, addr }: Source, exchange: number): void {
    const { table } = this.#parts;
    const responder = table.get(id);
    if (responder?.addr === addr) responder.displaced = false;
    const check = this.#checks.get(addr);
    if (check === undefined || exchange < check.exchange) return;
    this.#checks.delete(addr);
    for (const record of check.records) if (record.id !== id) table.displace(record);
  }
}
