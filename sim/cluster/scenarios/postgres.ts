import { etcdKeyValue, ExternalStrategy, keysOf } from "../../../cluster/coordination/etcd/mod.ts";
import { Application } from "../application.ts";
import { databaseBugs } from "../database/bugs.ts";
import { DatabaseFaults } from "../database/faults.ts";
import { DatabaseTrials } from "../database/trials.ts";
import { JobsWorkload } from "../jobs/workload.ts";
import { TIMES } from "../process.ts";
import { QueueWorkload } from "../queue/workload.ts";
import type { Scenario } from "../scenario.ts";
import { bursts } from "../store/bursts.ts";
import { StoreCallers } from "../store/clients.ts";
import { CommittedChanges } from "../store/committed_changes.ts";
import { assertedDatabaseBugs } from "../../planted/assertions.ts";

const keys = keysOf("", "simulated");

/** Diskless members persist a store, and sometimes a queue or jobs, in a model of PostgreSQL. */
export const scenario: Scenario = {
  diskChance: 0,
  workloads(world) {
    const faults = new DatabaseFaults(world);
    const Other = [QueueWorkload, QueueWorkload, JobsWorkload, Application][world.int(8)];
    return [
      faults,
      faults.invariants,
      ...Other === undefined ? [] : [new Other(world)],
      new DatabaseTrials(faults),
      bursts(world),
      new StoreCallers(world),
      new CommittedChanges(world),
    ];
  },
  strategy(options, { addr, sim }, { workloads }) {
    const faults = workloads[0] as DatabaseFaults;
    return new ExternalStrategy({
      ...options,
      leaseMs: TIMES.leaseMs,
      keyValue: etcdKeyValue(faults.keys.client(addr, sim)),
      keys,
      stores: undefined,
      storage: faults.persists ? faults.model.client(sim) : undefined,
    });
  },
  bugs: [...databaseBugs, ...assertedDatabaseBugs],
};
