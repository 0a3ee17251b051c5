/** A member process of `deno task memory:failures`. @module */
import { setTimeout as delay } from "node:timers/promises";
import { Cluster, ClusterError, raft } from "../../../cluster/mod.ts";
import { serveCalls } from "../../../tests/support/remote.ts";

/** The options that differ between trials. */
export interface Setup {
  readonly dir?: string;
  readonly thread: boolean;
}

let cluster: Cluster;
const drafts = () => cluster.store<string>("drafts");

export const member = {
  /** Resolves once this member has a replica of every partition, as have the other two. */
  async join(listen: string, seeds: string[], { dir, thread }: Setup) {
    const coordination = raft(dir === undefined ? {} : { dir });
    const secret = "the secret of the trial";
    cluster = await Cluster.join({ listen, seeds, coordination, thread, secret, logger: false });
    while (
      !cluster.health.ready || cluster.partitions.some(({ replicas }) => replicas.length < 3)
    ) {
      await delay(100);
    }
  },
  /** Writes until the store refuses with `full`. @returns The number of acknowledged writes. */
  async fill(valueBytes: number, writers: number) {
    let started = 0, acknowledged = 0;
    await Promise.all(Array.from({ length: writers }, async () => {
      try {
        for (;; acknowledged++) {
          await drafts().set(`draft ${started++}`, "".padEnd(valueBytes, crypto.randomUUID()));
        }
      } catch (error) {
        if (!(error instanceof ClusterError && error.reason === "full")) throw error;
      }
    }));
    return acknowledged;
  },
  /** The number of entries in this member's replicas. */
  async size() {
    let count = 0;
    for await (const _ of drafts().entries()) count++;
    return count;
  },
  leave: () => cluster.leave(),
};

serveCalls(member);
