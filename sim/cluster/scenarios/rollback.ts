import type { Scenario } from "../scenario.ts";
import { Rollback } from "../store/rollback.ts";

/** Disks are restored from volume snapshots while clients write. */
export const scenario: Scenario = {
  diskChance: 1,
  workloads: (world) => [new Rollback(world)],
  bugs: [
    {
      name: "divergence-ignored",
      what: "A follower acknowledges changes at positions where it has committed others.",
      patches: [{
        file: "cluster/store/core/replica/replica.ts",
        search: "if (position > log.commitIndex) return false;",
        replace: "if (position >= 0) return false;",
      }, {
        file: "cluster/store/core/replica/replica.ts",
        search: "if (sharedIndex < this.log.commitIndex) return false;",
        replace: "",
      }],
    },
    {
      name: "rewound-leader-wins",
      what: "A leader with a rewound disk overwrites followers that have committed more.",
      patches: [{
        file: "cluster/store/core/replication/replicator.ts",
        search: 'isAhead ? "yield" : "lost"',
        replace: '"lost"',
      }],
    },
    {
      name: "restored-leader-truncates",
      what: "A restored leader overwrites a write whose commit its followers have not learned.",
      trips: "is lost",
      patches: [{
        file: "cluster/store/core/replica/replica.ts",
        search: "if (this.#isAheadOf(append))",
        replace: "if (false)",
      }],
    },
    {
      name: "drop-unconfirmed",
      what: "A drain drops a replica although the one that remains has just crashed.",
      trips: "is lost",
      patches: [{
        file: "cluster/coordination/core/replicas/replica_retention.ts",
        search: "if (isConfirmed(removal)) admitted",
        replace: "admitted",
      }],
    },
    {
      name: "epochs-reused",
      what: "A restored cluster reissues the epochs that it has forgotten.",
      patches: [{
        file: "cluster/coordination/raft/group.ts",
        search: "(isResumed || mayHaveLagged)",
        replace: "false",
      }],
    },
    {
      name: "resume-lowers-epochs",
      what: "A controller that resumed from its disk gives the leaders older epochs.",
      trips: "the token decreased",
      patches: [{
        file: "cluster/coordination/core/reducer/reduce.ts",
        search: 'case "advance":',
        replace: 'case "advance": draft.partitions.forEach(({ leader }, at) => leader && ' +
          "draft.setPartition(at, { leader: { ...leader, epoch: leader.epoch - 1 } }));",
      }, {
        file: "cluster/coordination/core/reducer/invariants.ts",
        search: "leader === previous || leader.epoch === after.version",
        replace: "true",
      }],
    },
    {
      name: "resumed-state-diverges",
      what: "A member that resumed from its disk diverges from its peers.",
      trips: "has a different state",
      patches: [{
        file: "cluster/coordination/raft/group.ts",
        search: "strategyOptions.changed(state);",
        replace:
          "strategyOptions.changed(options.isResumed && state.version > state.baseVersion + 60\n" +
          "        ? { ...state, pausedUntilMs: 0 } : state);",
      }],
    },
    {
      name: "stale-raft-log-kept",
      what: "A follower keeps a restored Raft log that lacks entries, until it is evicted.",
      trips: "stays behind",
      patches: [{
        file: "cluster/coordination/raft/raft_strategy.ts",
        search: "if (!this.holdsLease) return;",
        replace: "return;",
      }],
    },
  ],
};
