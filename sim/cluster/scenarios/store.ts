import { Application } from "../application.ts";
import { clientStoreBugs } from "../clients/bugs.ts";
import { Clients, hasClients } from "../clients/clients.ts";
import { ClientStoreCalls } from "../clients/store_calls.ts";
import type { Scenario } from "../scenario.ts";
import { storeBugs } from "../store/bugs.ts";
import { bursts } from "../store/bursts.ts";
import { StoreCallers } from "../store/clients.ts";
import { CommittedChanges } from "../store/committed_changes.ts";
import { DiskFaults } from "../store/disk_faults.ts";
import { majorityLoss } from "../store/majority_loss.ts";
import { assertedStoreBugs } from "../../planted/assertions.ts";

/** Calls of stores on every member and on a client, usually with persistence and sometimes with application hooks. */
export const scenario: Scenario = {
  diskChance: 0.6,
  workloads(world) {
    const withHooks = world.chance(0.15);
    const faults = new DiskFaults(world, withHooks);
    const calls = new StoreCallers(world, (process) => faults.onResponse(process));
    const workloads = [
      ...withHooks ? [new Application(world)] : [],
      faults,
      bursts(world),
      majorityLoss(world),
      calls,
      new CommittedChanges(world),
    ];
    if (!hasClients(world)) return workloads;
    const clients = new Clients(world), client = clients.startFaulty();
    calls.runOn(client);
    return [...workloads, clients, new ClientStoreCalls(clients, client)];
  },
  bugs: [...storeBugs, ...assertedStoreBugs, ...clientStoreBugs],
};
