import { bug, type ClusterBug } from "../../planted/cluster.ts";

const VOTE = "cluster/store/core/clock_vote.ts";
const CLOCK = "cluster/store/server/expiry_clock.ts";

/** The bugs that `ExpiryChecks` must find. */
export const clockBugs: readonly ClusterBug[] = [
  bug("own-clock-without-majority", "A member trusts its clock once it has only one peer.", [
    VOTE,
    "  const keptMs = ",
    '  if (samples.asked < 2) return choose("known", ownMs);\n  const keptMs = ',
  ]),
  bug("samples-outlive-suspend", "Samples from before a suspend decide until the next round.", [
    CLOCK,
    "if (hasJumped(this.#ownMs, ownMs) || hasNewLease) this.#checkAgain();",
    `if (!hasJumped(this.#ownMs, ownMs)) return;
    Object.assign(this.#vote!, { skewMs: ownMs - this.#vote!.offsetMs });
    this.#dueMs = -Infinity;`,
  ]),
  bug("majority-forgotten", "A slow clock that was outvoted decides once a member stops.", [
    VOTE,
    'last?.basis !== "earliest"',
    "false",
  ]),
  bug("late-boot-trusts-own-clock", "A member that knows of no majority trusts its clock.", [
    VOTE,
    'choose("earliest", lowMs)',
    'choose("earliest", ownMs)',
  ]),
  bug("peers-not-awaited", "A member that gets its lease before its peers votes alone at once.", [
    VOTE,
    "if (asked === 0) return members <= 1;",
    "if (asked === 0) return true;",
  ]),
].map((one) => ({ ...one, trips: " ms; it began at " }));
