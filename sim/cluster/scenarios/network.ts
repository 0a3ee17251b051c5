import { bug, type ClusterBug } from "../../planted/cluster.ts";
import { NetworkFaults } from "../network/faults.ts";
import type { Scenario } from "../scenario.ts";
import { StoreCallers } from "../store/clients.ts";
import { assertedLivenessBugs } from "../../planted/assertions.ts";

const bugs: readonly ClusterBug[] = [
  {
    ...bug("dead-connection-kept", "A connection that makes no progress is kept for a minute.", [
      "transport/liveness/core/stall_detector.ts",
      "const MIN_GRACE_MS = 1_000;",
      "const MIN_GRACE_MS = 60_000;",
    ]),
    trips: "no progress",
  },
  {
    ...bug("stale-member-renews", "A member that gets no state keeps its session.", [
      "cluster/coordination/core/controller_term.ts",
      "(requester.staleVersion ?? Infinity) < state.version",
      "false",
    ]),
    trips: "stale state",
  },
  {
    ...bug("probes-stay-small", "Probes pass a link that loses large packets.", [
      "cluster/coordination/peer_monitor.ts",
      '" ".repeat(9_100)',
      '" "',
    ]),
    trips: "large packets",
  },
  {
    ...bug("wrong-end-stays-quarantined", "A quarantine never moves to the member at fault.", [
      "cluster/coordination/core/health/quarantines.ts",
      "if (replacement !== undefined)",
      "if (false)",
    ]),
    trips: "large packets",
  },
  {
    ...bug("stuck-controller-stays", "A controller whose entries are lost keeps its role.", [
      "cluster/coordination/raft/raft_controller.ts",
      "node.stepDown();",
      "",
    ]),
    trips: "large packets",
  },
  {
    ...bug(
      "stuck-controller-trusts-small-probes",
      "A controller whose entries are lost sends the voters no large probes.",
      ["cluster/coordination/raft/group.ts", "suspect?.(memberOfRaftId(peer))", "void peer"],
    ),
    trips: "large packets",
  },
  {
    ...bug("renewal-hint-dropped", "A rebooted member renews only once the leader reaches it.", [
      "cluster/coordination/raft/controller_client.ts",
      "isRenewedByHint ? hint : undefined",
      "undefined",
    ]),
    trips: "lost its session",
  },
  {
    ...bug("reboot-breaks-links", "A dead connection to a previous process is a broken link.", [
      "cluster/coordination/core/health/peer_probes.ts",
      "const FIRST_RESPONSE_MS = 2_500;",
      "const FIRST_RESPONSE_MS = 0;",
    ]),
    trips: "counts as a broken link",
  },
  {
    ...bug("backoff-too-long", "A crash loop's quarantine outlasts its stated backoff.", [
      "cluster/coordination/core/health/quarantines.ts",
      ": quarantine.forMs;",
      ": quarantine.forMs + 12_000;",
    ]),
    trips: "is not ready",
  },
];

/** Clients of a store under random faults, and then a fault that leaves connections dead. */
export const scenario: Scenario = {
  workloads: (world) => [new NetworkFaults(world), new StoreCallers(world)],
  bugs: [...bugs, ...assertedLivenessBugs],
};
