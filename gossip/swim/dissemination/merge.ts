import { ALIVE, DEAD, LEFT, SUSPECT } from "../members/member.ts";
import type { PushNodeState } from "../messages.ts";
import type { Transitions } from "../members/transitions.ts";

/** What {@link mergeNodes} works on. */
export interface MergeOptions {
  readonly transitions: Transitions;
  /** The own name. */
  readonly self: string;
}

/** Takes each entry as the news that memberlist makes of it: the dead are only suspected, so that they can object. */
export function mergeNodes(nodes: readonly PushNodeState[], options: MergeOptions): void {
  const { transitions, self } = options;
  for (const entry of nodes) {
    const { name: node, incarnation, state, addr, port, meta, vsn } = entry;
    // A life that beats the own one must be outlived also where it is believed dead.
    if (
      state !== ALIVE && node === self && transitions.refuter.supersede(entry, state === SUSPECT)
    ) continue;
    // The end of a former life says nothing of the newer one.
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
        transitions.failures.dead({ type: "dead", node, incarnation, from: node });
        break;
    }
  }
}
