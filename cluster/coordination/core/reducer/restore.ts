import { type Outcome, outdated, type SetRestore } from "../commands.ts";
import type { StateDraft } from "./draft.ts";

/**
 * Sets or removes the marker of a restore. Each leader then gets a new epoch, so that its jobs and
 * objects load their state again. That needs no handoff, as member and session stay the same.
 */
export function setRestore(
  draft: StateDraft,
  { id, phase, replaces }: SetRestore,
): Outcome | undefined {
  const { restore, lastRestore } = draft.before;
  // A command may be committed twice.
  if (phase === "end" ? lastRestore === id : phase === "begin" && restore?.id === id) {
    return undefined;
  }
  if (restore?.id !== (phase === "begin" ? replaces : id) || lastRestore === id) return outdated;
  if (phase === "load") {
    draft.set({ restore: Object.freeze({ id, hasData: true }) });
    return undefined;
  }
  draft.set(
    phase === "end"
      ? { restore: undefined, lastRestore: id }
      : { restore: Object.freeze({ ...restore, id }) },
  );
  draft.partitions.forEach(({ leader }, partition) => {
    if (leader === undefined) return;
    draft.setPartition(partition, { leader: Object.freeze({ ...leader, epoch: draft.version }) });
  });
  return undefined;
}
