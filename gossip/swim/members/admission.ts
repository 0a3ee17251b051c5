import { sameBytes } from "./address.ts";
import type { Tombstones } from "./tombstones.ts";
import type { ConflictReports } from "./conflicts.ts";
import { generationOf, MAX_GENERATION_JUMP } from "./generation.ts";
import { DEAD, hasMeta, LEFT, type Member } from "./member.ts";
import type { MemberTable } from "./member_table.ts";
import type { Alive } from "../messages.ts";
import type { SwimSettings } from "../options.ts";
import type { Self } from "./self.ts";
import type { Turn } from "../turn.ts";
import { portOf, validateAlive } from "./alive_validation.ts";

/** An accepted alive message. */
export interface Accepted {
  readonly address: string;
  /** The existing record, if any. */
  readonly known?: Member;
  /** Whether a newer generation replaces that record. */
  readonly evicts: boolean;
}

/** Dependencies of {@link Admission}. */
export interface AdmissionOptions {
  readonly turn: Turn;
  readonly settings: SwimSettings;
  readonly self: Self;
  readonly table: MemberTable;
  readonly tombstones: Tombstones;
  readonly conflicts: ConflictReports;
  /** Pings the node, and applies the message again if it responds. */
  readonly verify: (update: Alive) => void;
}

/** Decides whether an alive message about a peer overrides the local view. */
export class Admission {
  readonly #parts: AdmissionOptions;

  constructor(options: AdmissionOptions) {
    this.#parts = options;
  }

  /** Returns `undefined` if the message is stale, invalid or rejected. */
  check(update: Alive): Accepted | undefined {
    const { turn, self, table, settings } = this.#parts;
    const known = table.named(update.node);
    // Most updates are duplicates: each reaches every node in about a dozen packets.
    if (known !== undefined && repeats(update, known)) return;
    const address = validateAlive(update, turn);
    if (address === undefined) return;
    const generation = generationOf(update.meta);
    const ahead = Math.max(self.generation, known?.generation ?? 0) + MAX_GENERATION_JUMP;
    if (generation !== undefined && generation > ahead) {
      turn.refuse("generation", `${update.node} claims generation ${generation}`);
      return;
    }
    if (known === undefined) return this.#checkUnknown(update, generation, address);
    const current = known.generation;
    const comparable = generation !== undefined && current !== undefined;
    if (comparable && generation < current) {
      turn.refuse("stale", `${update.node} is at generation ${current}, not ${generation}`);
      return;
    }
    const evicts = comparable && generation > current;
    const moved = !sameBytes(known.addr, update.addr) || known.port !== portOf(update);
    if (moved && !evicts) {
      const reclaimed = known.state === DEAD && settings.deadNodeReclaimMs > 0 &&
        turn.now - known.changedAt > settings.deadNodeReclaimMs;
      if (known.state !== LEFT && !reclaimed) {
        this.#parts.conflicts.report(known.name, known.address, address);
        return;
      }
    } else if (update.incarnation <= known.incarnation && !evicts) return;
    return { address, known, evicts };
  }

  /** Whether a push/pull entry describes a generation older than the known one. */
  isFormer(entry: { readonly name: string; readonly meta: Uint8Array | undefined }): boolean {
    const current = this.#parts.table.named(entry.name)?.generation;
    const reported = generationOf(entry.meta);
    return current !== undefined && reported !== undefined && reported < current;
  }

  #checkUnknown(
    update: Alive,
    generation: number | undefined,
    address: string,
  ): Accepted | undefined {
    const { turn, table, settings, tombstones, verify } = this.#parts;
    const decision = tombstones.check(
      { ...update, name: update.node, generation },
      { now: turn.now, verifyEveryMs: settings.probeIntervalMs },
    );
    if (decision === "verify") verify(update);
    if (decision !== "admit") {
      turn.refuse("collected", `${update.node} was reaped, and the alive message is stale`);
      return;
    }
    if (table.size >= settings.maxMembers) {
      turn.refuse("limit", `Ignored ${update.node}: reached maxMembers (${table.size})`);
      return;
    }
    return { address, evicts: false };
  }
}

function repeats(update: Alive, known: Member): boolean {
  return update.incarnation <= known.incarnation && known.port === portOf(update) &&
    sameBytes(known.addr, update.addr) && hasMeta(known, update.meta);
}
