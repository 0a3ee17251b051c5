import type { Dissemination } from "../dissemination/dissemination.ts";
import { ALIVE, DEAD, isPeer, LEFT, MAX_NAME_LENGTH, type Member, SUSPECT } from "./member.ts";
import type { MemberTable } from "./member_table.ts";
import type { Dead, Suspect } from "../messages.ts";
import type { SwimSettings } from "../options.ts";
import { MAX_INCARNATION, type Self } from "./self.ts";
import { Suspicion } from "../detection/suspicion.ts";
import type { Turn } from "../turn.ts";
import { MAX_ACCUSED_INCARNATION, type Refuter } from "./refuter.ts";
import type { MemberEvents } from "./member_events.ts";

/** Dependencies of {@link FailureTransitions}. */
export interface FailureTransitionsOptions {
  readonly turn: Turn;
  readonly settings: SwimSettings;
  readonly self: Self;
  readonly table: MemberTable;
  readonly dissemination: Dissemination;
  readonly events: MemberEvents;
  readonly refuter: Refuter;
}

/** Applies suspect and dead messages and runs the suspicion timers, as in memberlist's state.go. */
export class FailureTransitions {
  readonly #parts: FailureTransitionsOptions;

  constructor(options: FailureTransitionsOptions) {
    this.#parts = options;
  }

  /** Applies a suspect message. `local` is true if a local probe raised it. */
  suspect(update: Suspect, local = false): void {
    const { turn, settings, self, table, dissemination, refuter } = this.#parts;
    const known = this.#current(update, local);
    if (known === undefined) return;
    if (known.suspicion !== undefined) {
      if (!known.suspicion.confirm(update.from, turn.now)) return;
      dissemination.broadcast(known.name, update);
      return this.#arm(known);
    }
    if (known.state !== ALIVE) return;
    if (known.name === self.name) return refuter.refute(update.incarnation);
    dissemination.broadcast(known.name, update);
    turn.count("suspicion");
    known.incarnation = update.incarnation;
    table.turn(known, SUSPECT, turn.now);
    known.suspicion = new Suspicion(update.from, { ...settings, n: table.size, now: turn.now });
    this.#arm(known);
  }

  /** Applies a dead message, which is a leave if the node itself sent it. Calls `finished` after the broadcast. */
  dead(update: Dead, finished?: () => void): void {
    const { turn, self, table, dissemination, events, refuter } = this.#parts;
    const known = this.#current(update, false);
    if (known === undefined) return;
    clearSuspicion(known, turn);
    if (!isPeer(known.state)) return;
    if (known.name === self.name && !self.leaving) return refuter.refute(update.incarnation);
    dissemination.broadcast(known.name, update, finished);
    known.incarnation = update.incarnation;
    table.turn(known, update.from === update.node ? LEFT : DEAD, turn.now);
    events.left(known);
  }

  /** Declares a member dead on local evidence. */
  declareDead(member: Member): void {
    const { name: node, incarnation } = member;
    // The guard against accusations of an earlier generation must not keep a dead member forever.
    member.formerIncarnation = Math.min(member.formerIncarnation, incarnation - 1);
    this.dead({ type: "dead", node, incarnation, from: this.#parts.self.name });
  }

  /** Extends every suspicion by the length of a process pause, to at least `graceMs` from now. */
  postpone(lateMs: number, graceMs: number): void {
    const { table, turn: { now } } = this.#parts;
    if (table.count(SUSPECT) === 0) return;
    for (const member of table.list) {
      if (member.suspicion === undefined) continue;
      member.suspicion.postpone({ now, lateMs, graceMs });
      this.#arm(member);
    }
  }

  // Returns the accused member, unless the accusation is stale or invalid.
  #current(update: Suspect | Dead, local: boolean): Member | undefined {
    const { turn, self, table } = this.#parts;
    const known = table.named(update.node);
    if (known === undefined || update.incarnation < known.incarnation) return undefined;
    const isSelf = known.name === self.name;
    if (!local && !isSelf && isFormer(update, known)) return undefined;
    // Any node may be accused at its known incarnation. Peers may hold a forged one for the local node, which it must refute.
    const max = isSelf ? MAX_INCARNATION : Math.max(MAX_ACCUSED_INCARNATION, known.incarnation);
    const irrefutable = isSelf && !self.leaving && update.incarnation >= MAX_INCARNATION;
    if (update.incarnation > max || irrefutable) {
      turn.refuse("incarnation", `${update.node} is accused at incarnation ${update.incarnation}`);
      return undefined;
    }
    if (update.from.length > MAX_NAME_LENGTH) {
      turn.refuse("limit", `The name of the node accusing ${update.node} is too long`);
      return undefined;
    }
    return known;
  }

  #arm(member: Member): void {
    const { turn } = this.#parts;
    const suspicion = member.suspicion!;
    turn.timers.cancel(suspicion.timer);
    suspicion.timer = turn.timers.set(suspicion.deadline, () => {
      member.suspicion = undefined;
      this.declareDead(member);
    });
  }
}

/** Builds the message by which a node leaves. */
export function leaveOf(node: string, incarnation: number, generation: number | undefined): Dead {
  const leave = { type: "dead", node, incarnation, from: node } as const;
  return generation === undefined ? leave : { ...leave, generation };
}

// A new generation may start below the incarnation of the one it evicted. Only a message that names
// its generation tells the two apart.
function isFormer(update: Suspect | Dead, known: Member): boolean {
  const generation = update.type === "dead" ? update.generation : undefined;
  if (generation !== undefined && known.generation !== undefined) {
    if (generation < known.generation) return true;
    if (generation === known.generation && known.incarnation < MAX_INCARNATION) return false;
  }
  return update.incarnation <= known.formerIncarnation;
}

/** Cancels the member's suspicion, if any. */
export function clearSuspicion(member: Member, turn: Turn): void {
  turn.timers.cancel(member.suspicion?.timer);
  member.suspicion = undefined;
}
