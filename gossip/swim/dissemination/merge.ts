import { leaveOf } from "../members/failure_transitions.ts";
import { generationOf } from "../members/generation.ts";
import { ALIVE, DEAD, LEFT, type Member, metaOf, SUSPECT } from "../members/member.ts";
import type { PushNodeState } from "../messages.ts";
import type { Transitions } from "../members/transitions.ts";

/** Dependencies of {@link mergeNodes}. */
export interface MergeOptions {
  readonly transitions: Transitions;
  /** The local name. */
  readonly self: string;
}

/** Returns a member's entry for a push/pull. */
export function entryOf(member: Member): PushNodeState {
  const { name, addr, port, incarnation, state, vsn } = member;
  return { name, addr, port, meta: metaOf(member), incarnation, state, vsn };
}

/**
 * Applies push/pull entries as memberlist does: dead nodes are only suspected, so that they can
 * refute.
 */
export function mergeNodes(nodes: readonly PushNodeState[], options: MergeOptions): void {
  const { transitions, self } = options;
  for (const entry of nodes) {
    const { name: node, incarnation, state, addr, port, meta, vsn } = entry;
    // A higher generation of the local name must be superseded even if it is reported dead.
    if (
      state !== ALIVE && node === self && transitions.refuter.supersede(entry, state === SUSPECT)
    ) continue;
    // The failure of an earlier generation does not affect the current one.
    if (state !== ALIVE && node !== self && transitions.admission.isFormer(entry)) continue;
    switch (state) {
      case ALIVE:
        transitions.alive.apply({ type: "alive", node, incarnation, addr, port, meta, vsn });
        break;
      case SUSPECT:
      case DEAD:
        transitions.failures.suspect({ type: "suspect", node, incarnation, from: self });
        break;
      case LEFT:
        transitions.failures.dead(leaveOf(node, incarnation, generationOf(meta)));
        break;
    }
  }
}
