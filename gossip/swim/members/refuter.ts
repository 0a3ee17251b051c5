import { formatAddress, sameBytes } from "./address.ts";
import type { Awareness } from "../detection/awareness.ts";
import type { ConflictReports } from "./conflicts.ts";
import type { Dissemination } from "../dissemination/dissemination.ts";
import { generationOf, MAX_GENERATION_JUMP } from "./generation.ts";
import { changeMeta, hasMeta, type Member } from "./member.ts";
import type { MemberTable } from "./member_table.ts";
import type { Alive } from "../messages.ts";
import type { Self } from "./self.ts";
import type { Turn } from "../turn.ts";
import { VERSIONS } from "../wire/versions.ts";
import { portOf, validateAlive } from "./alive_validation.ts";

/** Maximum incarnation for a new accusation against a peer. Refuting a higher one would nearly exhaust the uint32. */
export const MAX_ACCUSED_INCARNATION = 0xfff0_0000;

/** Dependencies of {@link Refuter}. */
export interface RefuterOptions {
  readonly turn: Turn;
  readonly self: Self;
  readonly table: MemberTable;
  readonly dissemination: Dissemination;
  readonly awareness: Awareness;
  readonly conflicts: ConflictReports;
}

/** Refutes incorrect updates about the local node. */
export class Refuter {
  readonly #parts: RefuterOptions;

  constructor(options: RefuterOptions) {
    this.#parts = options;
  }

  /** Broadcasts that the local node is alive at an incarnation above `accused`. */
  refute(accused: number): void {
    const { turn, self, table, dissemination, awareness } = this.#parts;
    const local = table.named(self.name);
    if (local === undefined) return;
    local.incarnation = self.raiseIncarnation(accused);
    changeMeta(local, self.meta);
    awareness.apply(1);
    turn.count("refutation");
    dissemination.broadcast(self.name, this.localAlive(local.incarnation));
  }

  /**
   * Handles an update, in any state, that gives the local name a superseding generation. Raises the local generation above it,
   * or reports a conflict if raising did not help. `running` is whether the other process is considered alive.
   *
   * @returns Whether the update carried such a generation.
   */
  supersede(
    update: {
      readonly addr: Uint8Array;
      readonly port: number;
      readonly meta: Uint8Array | undefined;
      readonly incarnation: number;
    },
    running: boolean,
  ): boolean {
    const { turn, self, table } = this.#parts;
    const generation = generationOf(update.meta);
    // A leaving node must not rejoin, and above all must not evict its successor.
    if (self.leaving || !self.isSupersededBy(generation)) return false;
    const elsewhere = !sameBytes(update.addr, self.addr) || portOf(update) !== self.port;
    if (generation === self.generation && !elsewhere) return false;
    if (generation > self.generation + MAX_GENERATION_JUMP) {
      turn.refuse(
        "generation",
        `${self.name} was reported at the implausible generation ${generation}`,
      );
    } else if (self.raiseGeneration(generation, turn.now, elsewhere && running)) {
      this.refute(Math.min(update.incarnation, MAX_ACCUSED_INCARNATION));
    } else {
      const address = formatAddress({ addr: update.addr, port: portOf(update) });
      this.#conflict(table.named(self.name)!, address ?? "unknown");
    }
    return true;
  }

  /** Handles an alive message that names the local node. */
  alive(update: Alive): void {
    const { turn, self, table } = this.#parts;
    if (self.leaving) return;
    const address = validateAlive(update, turn);
    const local = table.named(self.name);
    if (address === undefined || local === undefined || this.supersede(update, true)) return;
    if (address !== self.address) {
      const generation = generationOf(update.meta);
      const former = self.meta !== undefined && generation !== undefined;
      // A stale message from an earlier generation at another address is no conflict; a higher incarnation overrides it.
      if (!former) return this.#conflict(local, address);
      if (update.incarnation >= local.incarnation) this.refute(update.incarnation);
      return;
    }
    if (update.incarnation < local.incarnation) return;
    const known = update.incarnation === local.incarnation && hasMeta(local, update.meta) &&
      sameBytes(update.vsn, local.vsn);
    if (!known) this.refute(update.incarnation);
  }

  /** Builds the local node's alive message. */
  localAlive(incarnation: number): Alive {
    const { name: node, addr, port, meta } = this.#parts.self;
    return { type: "alive", node, addr, port, meta, incarnation, vsn: VERSIONS };
  }

  #conflict(known: Member, claimed: string): void {
    this.#parts.conflicts.report(known.name, known.address, claimed);
  }
}
