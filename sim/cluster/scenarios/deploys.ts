import { etcdKeyValue, ExternalStrategy, keysOf } from "../../../cluster/coordination/etcd/mod.ts";
import { RaftStrategy } from "../../../cluster/coordination/raft/raft_strategy.ts";
import { MemoryStorage } from "../../../cluster/coordination/storage/member_storage.ts";
import { bug, type ClusterBug } from "../../planted/cluster.ts";
import { clientDeployBugs } from "../clients/bugs.ts";
import { Clients, hasClients } from "../clients/clients.ts";
import { deployWithClient } from "../deploys/client_traffic.ts";
import { deploy } from "../deploys/drills.ts";
import { Fleet } from "../deploys/fleet.ts";
import { restart } from "../deploys/restarts.ts";
import { EtcdModel } from "../etcd_model.ts";
import type { Scenario } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";

const REPLICAS = "cluster/coordination/core/replicas";

const bugs: readonly ClusterBug[] = [
  {
    ...bug("no-probation", "A rebalance moves all replicas of a partition to new members.", [
      `${REPLICAS}/rebalancer.ts`,
      "!held.has(replica)",
      "true",
    ]),
    trips: "no service",
  },
  {
    ...bug("held-keeps-rebalance-open", "A rebalance waits for the end of a probation.", [
      `${REPLICAS}/rebalancer.ts`,
      "unwanted.length === 0",
      "surplus.length === 0",
    ]),
    trips: "stays open",
  },
  {
    ...bug("leaver-holds-replicas", "A member that shuts down waits for the end of a probation.", [
      `${REPLICAS}/planning.ts`,
      "!member.onProbation && canHostReplicas(member)",
      "!member.onProbation",
    ]),
    trips: "has not stopped",
  },
  {
    ...bug("repair-awaits-eviction", "New members that have crashed keep their share.", [
      `${REPLICAS}/planning.ts`,
      "withoutFailedProbation(state, replicas)",
      "state.members",
    ]),
    trips: "is not repaired",
  },
  {
    ...bug("gone-members-awaited", "A recovery waits for members that are known to be gone.", [
      "cluster/coordination/raft/group.ts",
      "gone.includes(id)",
      "false",
    ]),
    trips: "no service",
  },
  {
    ...bug("clean-stop-drops-vote", "A member that closes with its disk gives up its vote.", [
      "cluster/member/shutdown/votes.ts",
      "...(keepsVote && { keepsVote })",
      "...(keepsVote && {})",
    ]),
    trips: "have cost the majority",
  },
  ...clientDeployBugs,
];

const etcds = new WeakMap<ClusterWorld, EtcdModel>();

/** Deploys, crashing releases and an autoscaler, with the default timeouts and no other fault. */
export const scenario: Scenario = {
  faultsMs: 0,
  diskChance: 0.25,
  workloads(world) {
    if (world.chance(0.2)) etcds.set(world, new EtcdModel(world.time, world.random));
    const fleet = new Fleet(world);
    const finishMs = 1_200_000;
    if (!hasClients(world)) {
      return [fleet, { finish: () => deploy(fleet).then(() => restart(fleet)), finishMs }];
    }
    const clients = new Clients(world);
    return [fleet, clients, { finish: () => deployWithClient(fleet, clients), finishMs }];
  },
  strategy(given, process, world) {
    const options = { ...given, seeds: [] };
    const [etcd, stores] = [etcds.get(world), world.disks?.get(process.addr)];
    if (etcd === undefined) {
      return new RaftStrategy({
        ...options,
        leaseMs: 2_500,
        stores: stores ?? new MemoryStorage(),
      });
    }
    const leaseMs = 5_000;
    const keyValue = etcdKeyValue(etcd.client(process.addr, process.sim));
    const keys = keysOf("/clusterkit", "simulated");
    return new ExternalStrategy({ ...options, leaseMs, keyValue, keys, stores });
  },
  bugs,
};
