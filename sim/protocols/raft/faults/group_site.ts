import type { Prng } from "../../../../kit/pure/prng.ts";
import type { Fault, NetworkSite } from "../../../fault.ts";
import type { Group } from "../group.ts";

/** The target of a Raft fault. */
export interface GroupSite extends NetworkSite {
  readonly cluster: Group;
  readonly random: Prng;
  /** Schedules a callback, which is skipped if the fault phase has ended. */
  readonly later: (ms: number, run: () => void) => void;
  /** With lease reads, the drift bound. Faults must then stay within it and not jump clocks. */
  readonly leaseDrift: number | undefined;
  /** The configured election timeout. */
  readonly electionMs: number;
}

export type GroupFault = Fault<GroupSite>;

/** Repeats an action at jittered intervals until the returned function is called. */
export function repeated(site: GroupSite, everyMs: number, act: () => void): () => void {
  let isOver = false;
  const once = (): void => {
    if (isOver) return;
    act();
    site.later(everyMs * (0.5 + site.random()), once);
  };
  once();
  return () => isOver = true;
}
