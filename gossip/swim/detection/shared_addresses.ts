import type { Address } from "../../strategy.ts";
import type { Dissemination } from "../dissemination/dissemination.ts";
import { describeOwnAddress } from "../members/address.ts";
import type { Alive } from "../messages.ts";
import type { FailureTransitions } from "../members/failure_transitions.ts";
import { isPeer, type Member } from "../members/member.ts";
import type { MemberTable } from "../members/member_table.ts";
import type { Self } from "../members/self.ts";
import type { SwimSettings } from "../options.ts";
import type { Turn } from "../turn.ts";
import type { Acks } from "./acks.ts";
import { pingFrom } from "./probe.ts";

/** Attempts per address, after which ordinary probes decide. */
const ATTEMPTS = 6;
const RETRY_MS = 500;
/** Time after the first ack in which the other names may still respond. */
const GRACE_MS = 250;
/** Maximum addresses that are checked at a time. */
const MAX_ADDRESSES = 64;
/** Maximum names that are checked per address: those that changed last. */
const MAX_NAMES = 4;

/** Dependencies of {@link SharedAddresses}. */
export interface SharedAddressesOptions {
  readonly turn: Turn;
  readonly settings: SwimSettings;
  readonly self: Self;
  readonly table: MemberTable;
  readonly dissemination: Dissemination;
  readonly failures: FailureTransitions;
  readonly acks: Acks;
}

/**
 * Removes a crashed node whose address has passed to another name. Peers that share an address are
 * pinged by name, and those that do not respond while another does are dead. Gossip alone cannot
 * show that, as it may deliver the predecessor last.
 */
export class SharedAddresses {
  readonly #parts: SharedAddressesOptions;
  readonly #claimed = new Set<Address>();
  readonly #attemptsLeft = new Map<Address, number>();
  /** Incarnations of the other names at the local address, while that address is being pinged. */
  readonly #predecessors = new Map<string, number>();

  constructor(options: SharedAddressesOptions) {
    this.#parts = options;
  }

  /** Notes the address of a new name or generation. */
  claimed(address: Address): void {
    this.#claimed.add(address);
  }

  /**
   * Refuses another name at the local address, and announces its death to peers that make no such
   * check, like ckit's. The address is pinged first, as this node may advertise it by mistake.
   */
  refusePredecessor({ node, incarnation }: Alive): void {
    const { turn, settings, self, table, dissemination, acks } = this.#parts;
    const predecessors = this.#predecessors;
    turn.refuse("address", describeOwnAddress(node, self.address));
    if (self.leaving || !acks.hasCapacity || predecessors.size >= MAX_NAMES) return;
    const isPinging = predecessors.size > 0;
    predecessors.set(node, incarnation);
    if (isPinging) return;
    const acked = () => {
      for (const [node, incarnation] of predecessors) {
        // A dead message names no generation, so it would also hit one that runs elsewhere.
        if (table.named(node) !== undefined) continue;
        dissemination.broadcast(node, { type: "dead", node, incarnation, from: self.name });
      }
      predecessors.clear();
    };
    const timedOut = () => predecessors.clear();
    const seqNo = acks.expectWithin(settings.probeTimeoutMs, { turn, acked, timedOut });
    dissemination.sendAlone(table.named(self.name)!, [pingFrom(self, { seqNo, node: self.name })]);
  }

  /** Checks the addresses noted in this step, in one scan of the table. */
  check(): void {
    if (this.#claimed.size === 0) return;
    for (const [address, peers] of this.#peersAt(this.#claimed)) {
      const isChecking = this.#attemptsLeft.has(address);
      if (peers.length < 2 || (!isChecking && this.#attemptsLeft.size >= MAX_ADDRESSES)) continue;
      this.#attemptsLeft.set(address, ATTEMPTS);
      if (!isChecking) this.#attempt(address, peers);
    }
    this.#claimed.clear();
  }

  #attempt(address: Address, peers: readonly Member[]): void {
    const { turn, self } = this.#parts;
    const left = this.#attemptsLeft.get(address)!;
    if (left === 0 || peers.length < 2 || self.leaving) {
      return void this.#attemptsLeft.delete(address);
    }
    this.#attemptsLeft.set(address, left - 1);
    this.#ping(address, peers);
    turn.timers.set(turn.now + RETRY_MS, () => {
      this.#attempt(address, this.#peersAt(new Set([address])).get(address) ?? []);
    });
  }

  #ping(address: Address, peers: readonly Member[]): void {
    const { turn, settings, self, dissemination, failures, acks } = this.#parts;
    const unanswered = new Map<Member, Pick<Member, "generation" | "incarnation">>();
    let hasAck = false;
    const decide = () => {
      for (const [member, { generation, incarnation }] of unanswered) {
        // The acks say nothing about a node that has moved, restarted or refuted since the ping.
        const isUnchanged = member.address === address && member.generation === generation &&
          member.incarnation === incarnation;
        if (isUnchanged) failures.declareDead(member);
      }
    };
    for (const member of peers.toSorted((a, b) => b.changedAt - a.changedAt).slice(0, MAX_NAMES)) {
      if (!acks.hasCapacity) return;
      const { name: node, generation, incarnation } = member;
      unanswered.set(member, { generation, incarnation });
      const acked = () => {
        unanswered.delete(member);
        if (!hasAck) turn.timers.set(turn.now + GRACE_MS, decide);
        hasAck = true;
      };
      const seqNo = acks.expectWithin(settings.probeTimeoutMs, { turn, acked });
      dissemination.send(address, pingFrom(self, { seqNo, node }));
    }
  }

  #peersAt(addresses: ReadonlySet<Address>): ReadonlyMap<Address, readonly Member[]> {
    const { list } = this.#parts.table;
    const peers = list.filter(({ address, state }) => addresses.has(address) && isPeer(state));
    return Map.groupBy(peers, ({ address }) => address);
  }
}
