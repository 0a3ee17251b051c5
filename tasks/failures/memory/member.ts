/** A member process of `deno task memory:failures`. @module */
import { setTimeout as delay } from "node:timers/promises";
import { Hono } from "hono";
import { Cluster, ClusterError, listen, raft } from "../../../mod.ts";
import { serveCalls } from "../../../tests/support/remote.ts";

/** The options that differ between trials. */
export interface Setup {
  readonly dir?: string;
  readonly thread: boolean;
}

let cluster: Cluster;
const drafts = () => cluster.store<string>("drafts");

const reasonOf = (error: unknown) => error instanceof ClusterError ? error.reason : `${error}`;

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
        if (reasonOf(error) !== "full") throw error;
      }
    }));
    return acknowledged;
  },
  /** Serves a route that stores the body of a request, or responds with the reason of its error. */
  async serve(port: number) {
    const app = new Hono().put("/:key", async (c) => {
      await drafts().set(c.req.param("key"), await c.req.text());
      return c.body(null, 204);
    }).onError((error, c) => c.text(reasonOf(error), 500));
    await listen({ hostname: "127.0.0.1", port, fetch: app.fetch });
  },
  /** Counts the entries of this member's replicas, or with `list` those of their leaders. */
  async size(method: "entries" | "list") {
    let count = 0;
    for await (const _ of drafts()[method]()) count++;
    return count;
  },
  backUp: () => cluster.backup().pipeTo(new WritableStream()),
  leave: () => cluster.leave(),
};

serveCalls(member);
