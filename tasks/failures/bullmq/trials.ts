/** The faults of `deno task bullmq:failures`. @module */
import { setTimeout as delay } from "node:timers/promises";
import type { Deployment, Persistence } from "./deployment.ts";

/** Longer than a failover, and shorter than a lock. */
const PARTITION_MS = 6_000;

interface Trial {
  readonly persistence?: Persistence;
  run(deployment: Deployment): Promise<void>;
}

/** Kills a member while `leader` leads the queues, and restarts it once the others have gone on. */
async function kill(deployment: Deployment, victim: string, leader: string): Promise<void> {
  await deployment.lead(leader);
  await deployment.end(victim, "SIGKILL");
  await deployment.progress();
  await deployment.restart(victim);
}

async function killAll(deployment: Deployment): Promise<void> {
  const { members } = deployment;
  await Promise.all(members.map((name) => deployment.end(name, "SIGKILL")));
  await deployment.restart(...members);
}

export const TRIALS: Readonly<Record<string, Trial>> = {
  "the leader is killed": {
    async run(deployment) {
      for (const name of ["plain", "joined"]) await kill(deployment, name, name);
    },
  },
  "a follower is killed": { run: (deployment) => kill(deployment, "mounted", "plain") },
  "a rolling deploy": {
    async run(deployment) {
      for (const name of deployment.members) {
        await deployment.lead(name);
        await deployment.end(name, "SIGTERM");
        await deployment.restart(name);
      }
    },
  },
  "a network partition": {
    async run(deployment) {
      // The client still reaches the first leader, which has no majority.
      for (const [name, others] of [["plain", ["joined", "mounted"]], ["joined"]] as const) {
        await deployment.lead(name);
        deployment.isolate(name, others);
        await delay(PARTITION_MS);
        await deployment.heal();
      }
    },
  },
  "all members are killed, with dir": { persistence: "dir", run: killAll },
  "all members are killed, with PostgreSQL": { persistence: "postgres", run: killAll },
};
