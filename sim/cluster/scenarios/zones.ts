import { etcdKeyValue, ExternalStrategy, keysOf } from "../../../cluster/coordination/etcd/mod.ts";
import { bug, type ClusterBug } from "../../planted/cluster.ts";
import { EtcdModel } from "../etcd_model.ts";
import { TIMES } from "../process.ts";
import type { Scenario } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";
import { UnequalZones } from "../zones/unequal_zones.ts";
import { ZoneMemory } from "../zones/zone_memory.ts";

const LIMITS = "cluster/coordination/core/replicas/zone_limits.ts";

const bugs: readonly ClusterBug[] = [
  {
    ...bug("zones-ignore-memory", "A zone's lone member gets a replica of everything.", [
      "cluster/coordination/core/features.ts",
      "zoneLimits: 7",
      "zoneLimits: Infinity",
    ]),
    trips: "was refused",
  },
  {
    ...bug("writes-outrun-moves", "Writes fail while replicas leave a small zone.", [
      "cluster/store/memory/partition_limits.ts",
      "canWait && pressure.expectsRelief",
      "false",
    ]),
    trips: "was refused",
  },
  {
    ...bug("zone-limit-stays", "A zone keeps its limit when there is room again.", [
      LIMITS,
      "limit > current",
      "false",
    ]),
    trips: "no return to three zones",
  },
  {
    ...bug("zone-limit-flaps", "A zone loses its limit although it has no room.", [
      LIMITS,
      "capacity >= spread",
      "true",
    ]),
    trips: "has lost its limit",
  },
];

const etcds = new WeakMap<ClusterWorld, EtcdModel>();

/** Unequal zones with more data than one member can hold, under faults, deploys and an autoscaler. */
export const scenario: Scenario = {
  minMembers: 6,
  workloads(world) {
    if (world.chance(0.3)) etcds.set(world, new EtcdModel(world.time, world.random));
    const zones = new UnequalZones(world);
    return [zones, new ZoneMemory(world, zones)];
  },
  strategy(options, { addr, sim }, world) {
    const etcd = etcds.get(world);
    return etcd && new ExternalStrategy({
      ...options,
      leaseMs: TIMES.leaseMs,
      keyValue: etcdKeyValue(etcd.client(addr, sim)),
      keys: keysOf("/clusterkit", "simulated"),
      stores: world.disks?.get(addr),
    });
  },
  bugs,
};
