/** A server of a `Fleet`, with objects at `/KIND/KEY`. */
import { readFile, writeFile } from "node:fs/promises";
import { env } from "node:process";
import { exclusive, objects } from "../../../cluster/services/objects/mod.ts";
import { Cluster, listen, raft } from "../../../mod.ts";
import { eventually } from "../../../tests/support/program.ts";
import { serveCalls } from "../../../tests/support/remote.ts";
import type { Settings } from "./fleet.ts";
import { counter, journal } from "./kinds.ts";

const settings: Settings = JSON.parse(env.SETTINGS!);
const { name, seeds, dir, leaseMs = 2_500, partitions = 64 } = settings;
const cluster = await Cluster.join({
  name,
  seeds,
  listen: settings.listen,
  partitions,
  coordination: raft({ leaseMs, dir }),
});
const kinds = {
  counter: objects(cluster, "counter", counter, { idleMs: 600_000 }),
  journal: objects(cluster, "journal", journal),
};
await listen({
  port: settings.port,
  fetch(request, env) {
    const [, kind, key] = new URL(request.url).pathname.split("/");
    return kinds[kind as keyof typeof kinds].get(key!).fetch(request, env);
  },
});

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
  async addInFile(file: string, count: number) {
    for (let i = 0; i < count; i++) {
      await exclusive(cluster, "file", async ({ token }) => {
        const [sum, lastToken] = JSON.parse(await readFile(file, "utf8"));
        if (token <= lastToken) throw new Error(`token ${token} after ${lastToken}`);
        await writeFile(file, JSON.stringify([sum + 1, token]));
      });
    }
  },
});
