import { assertedBullmqBugs } from "../../planted/assertions.ts";
import { bullmqBugs } from "../bullmq/bugs.ts";
import { BullmqWorkload } from "../bullmq/workload.ts";
import { Clients } from "../clients/clients.ts";
import { DatabaseFaults } from "../database/faults.ts";
import type { Scenario } from "../scenario.ts";
import { DiskFaults } from "../store/disk_faults.ts";
import { Threads } from "../threads/threads.ts";
import { scenario as postgres } from "./postgres.ts";

/** BullMQ's backend on members and clients: in memory, on disks or in a model of PostgreSQL, and sometimes with threads. */
export const scenario: Scenario = {
  checkedTarget: {
    percent: 70,
    reason: "all its jobs are in one partition, whose loss can take every unfinished one",
  },
  workloads(world) {
    const database = !world.disks && world.chance(0.35) ? new DatabaseFaults(world) : undefined;
    const disks = new DiskFaults(world, false);
    const threads = world.chance(0.3) ? [new Threads(world)] : [];
    world.report(`mode-${database ? "postgres" : world.disks ? "disk" : "memory"}`);
    if (threads.length > 0) world.report("mode-threads");
    const clients = new Clients(world);
    return [
      ...database ? [database, database.invariants] : [disks],
      ...threads,
      clients,
      new BullmqWorkload(clients, (process) => disks.onResponse(process)),
    ];
  },
  strategy: (options, process, world) =>
    world.workloads[0] instanceof DatabaseFaults
      ? postgres.strategy!(options, process, world)
      : undefined,
  bugs: [...bullmqBugs, ...assertedBullmqBugs],
};
