/** A server of a `Fleet`, with objects at `/KIND/KEY`. `peers/server.ts` does the same with Redis. */
import { appendFileSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { env } from "node:process";
import { Cluster, listen, raft } from "../../mod.ts";
import { exclusive, type Job, objects, once } from "../../cluster/services/objects/mod.ts";
import type { Settings } from "./fleet.ts";
import { counter, document, journal, limit, pipe, room } from "./kinds.ts";
import { forEachBelow, loadCommands } from "./load.ts";
import { eventually } from "../../tests/support/program.ts";
import { serveCalls } from "../../tests/support/remote.ts";

const settings: Settings = JSON.parse(env.SETTINGS!);
const { name, seeds, dir, leaseMs = 2_500, partitions = 64 } = settings;
const coordination = raft({ leaseMs, ...(!settings.inMemory && { dir }) });
const cluster = await Cluster.join({
  name,
  seeds,
  listen: settings.listen,
  partitions,
  coordination,
});
const idleMs = 600_000;
const kinds = {
  limit: objects(cluster, "limit", limit, { storage: false, idleMs }),
  counter: objects(cluster, "counter", counter, { idleMs }),
  journal: objects(cluster, "journal", journal),
  room: objects(cluster, "room", room, { storage: false }),
  doc: objects(cluster, "doc", (self) => document(self, true)),
  draft: objects(cluster, "draft", (self) => document(self, false), { storage: false }),
  pipe: objects(cluster, "pipe", pipe, { storage: false }),
};
await listen({
  port: settings.port,
  fetch(request, env) {
    const [, kind, key] = new URL(request.url).pathname.split("/");
    if (kind === "plain") return new Response("0");
    return kinds[kind as keyof typeof kinds].get(key!).fetch(request, env);
  },
});

const operations = {
  lock: (key: string) => exclusive(cluster, key, () => {}),
  limit: (key: string) => kinds.limit.get(key).take(),
  write: (key: string) => kinds.counter.get(key).add(),
  read: (key: string) => kinds.counter.get(key).read(),
};

/** This member's observations since the last query. */
export interface Moves {
  readonly leaders: [partition: number, atMs: number][];
  leastHolders: number;
}

let job: Job;
let moves: Moves = { leaders: [], leastHolders: Infinity };
cluster.addEventListener("partitionChange", ({ detail: { before, after } }) => {
  if (after.leader !== undefined && after.leader.name !== before.leader?.name) {
    moves.leaders.push([after.id, performance.now()]);
  }
});
void (async () => {
  for await (const { partitions } of cluster.watch()) {
    const holders = partitions.map(({ replicas }) => replicas.filter(({ live }) => live).length);
    moves.leastHolders = Math.min(moves.leastHolders, ...holders);
  }
})();

function isSettled(size: number): boolean {
  const { members, health } = cluster;
  const shares = members.filter(({ live }) => live)
    .map(({ name }) => cluster.partitions.filter(({ leader }) => leader?.name === name).length);
  if (!health.ready || health.status !== "healthy") throw new Error(health.reasons.join());
  return shares.length === size && Math.max(...shares) - Math.min(...shares) <= 1;
}

serveCalls({
  ready: () => eventually("it is ready", () => cluster.health.ready),
  settled: (size: number) => eventually("partitions are spread", () => isSettled(size)),
  ownKey: () => Array.from({ length: 999 }, (_, i) => `k${i}`).find((key) => cluster.isLeader(key)),
  ...loadCommands(name, operations),
  hold: (key: string) =>
    new Promise<void>((resolve) => exclusive(cluster, key, () => new Promise(() => resolve()))),
  schedule(file: string) {
    job = once(cluster, "tick", "* * * * * *", ({ due }) => {
      appendFileSync(file, `${+due} ${Date.now()}\n`);
    });
  },
  missing: () => job.stats().then(({ lost, missed, skipped }) => lost + missed + skipped),
  addInFile: (file: string, count: number) =>
    forEachBelow(count, 1, () =>
      exclusive(cluster, "file", async ({ token }) => {
        const [sum, lastToken] = JSON.parse(await readFile(file, "utf8"));
        if (token <= lastToken) throw new Error(`token ${token} after ${lastToken}`);
        await writeFile(file, JSON.stringify([sum + 1, token]));
      })),
  written: (key: string) => kinds.pipe.get(key).written(),
  moves() {
    const seen = moves;
    moves = { leaders: [], leastHolders: Infinity };
    return seen;
  },
});
