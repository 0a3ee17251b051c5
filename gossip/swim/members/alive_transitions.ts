import type { Dissemination } from "../dissemination/dissemination.ts";
import type { SharedAddresses } from "../detection/shared_addresses.ts";
import { ALIVE, changeMeta, DEAD, isPeer, type Member } from "./member.ts";
import type { MemberTable } from "./member_table.ts";
import type { Alive } from "../messages.ts";
import { MAX_INCARNATION, type Self } from "./self.ts";
import type { Turn } from "../turn.ts";
import { portOf } from "./alive_validation.ts";
import type { Admission } from "./admission.ts";
import type { Refuter } from "./refuter.ts";
import { clearSuspicion } from "./failure_transitions.ts";
import type { MemberEvents } from "./member_events.ts";

/** Dependencies of {@link AliveTransitions}. */
export interface AliveTransitionsOptions {
  readonly turn: Turn;
  readonly self: Self;
  readonly table: MemberTable;
  readonly dissemination: Dissemination;
  readonly events: MemberEvents;
  readonly admission: Admission;
  readonly refuter: Refuter;
  readonly addresses: SharedAddresses;
}

/** Applies alive messages to the member table. */
export class AliveTransitions {
  readonly #parts: AliveTransitionsOptions;

  constructor(options: AliveTransitionsOptions) {
    this.#parts = options;
  }

  /** Adds the local node, alive at incarnation 1. */
  bootstrap(): void {
    const { self, refuter } = this.#parts;
    this.#markAlive(this.#create(refuter.localAlive(self.raiseIncarnation(0)), self.address));
  }

  /** Applies an alive message about any node. */
  apply(update: Alive): void {
    const { self, admission, refuter, addresses } = this.#parts;
    if (update.node === self.name) return refuter.alive(update);
    const accepted = admission.check(update);
    if (accepted === undefined) return;
    const { address, known, evicts } = accepted;
    if (address === self.address) return addresses.refusePredecessor(update);
    if (evicts || known?.address !== address) addresses.claimed(address);
    if (known === undefined) return this.#markAlive(this.#create(update, address));
    if (evicts) this.#evict(known);
    this.#markAlive({ member: known, update, address });
  }

  #create(update: Alive, address: string): { member: Member; update: Alive; address: string } {
    const member: Member = {
      name: update.node,
      addr: update.addr,
      port: portOf(update),
      address,
      otherMeta: undefined,
      generation: undefined,
      vsn: update.vsn,
      incarnation: 0,
      state: DEAD,
      changedAt: -Infinity,
      formerIncarnation: -1,
      suspicion: undefined,
      index: 0,
    };
    this.#parts.table.insert(member);
    return { member, update, address };
  }

  // Follows aliveNode in memberlist's state.go.
  #markAlive(
    { member, update, address }: { member: Member; update: Alive; address: string },
  ): void {
    const { turn, table, dissemination, events } = this.#parts;
    clearSuspicion(member, turn);
    const port = portOf(update);
    dissemination.broadcast(member.name, { ...update, port });
    member.addr = update.addr;
    member.port = port;
    member.address = address;
    const updated = changeMeta(member, update.meta);
    member.vsn = update.vsn;
    member.incarnation = update.incarnation;
    // The node cannot refute at the maximum incarnation, so only local probes may accuse it.
    if (update.incarnation === MAX_INCARNATION) member.formerIncarnation = MAX_INCARNATION;
    const wasPeer = isPeer(member.state);
    if (member.state !== ALIVE) table.turn(member, ALIVE, turn.now);
    if (!wasPeer) events.joined(member);
    else if (updated) events.updated(member);
  }

  #evict(member: Member): void {
    const { turn, table, events } = this.#parts;
    clearSuspicion(member, turn);
    member.formerIncarnation = member.incarnation;
    events.evicted(member);
    if (isPeer(member.state)) table.turn(member, DEAD, turn.now);
  }
}
