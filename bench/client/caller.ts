// deno-lint-ignore-file no-console
/**
 * A client process: `calls|watch|etcd ADDR`. Prints the cells of its row.
 *
 * @module
 */
import process from "node:process";
import { setTimeout as rest } from "node:timers/promises";
import { median } from "../../kit/pure/median.ts";
import { type ClusterClient, createClient } from "../../cluster/client/mod.ts";
import { etcd } from "../../cluster/mod.ts";

const [what, addr] = process.argv.slice(2);
const endpoints = [addr!];
const connect = () =>
  createClient(
    what === "etcd" ? { etcd: etcd({ endpoints }), clusterName: "bench" } : { endpoints },
  );
const client = await connect();
const base = `http://${client.members[0]!.services.http}`;

/**
 * Sequential calls. The variants are reordered each round, so that machine noise affects all alike.
 */
async function calls(): Promise<string[]> {
  const ways = [
    (key: string) => fetch(`${base}/${key}`),
    (key: string) => client.call(key, ({ services }) => fetch(`http://${services.http}/${key}`)),
    (key: string) => client.fetch(key, `/${key}`),
    (key: string) => fetch(`${base}/${key}`, { signal: AbortSignal.timeout(10_000) }),
  ].map((send) => ({ send, ms: [] as number[] }));
  for (let round = 0; round < 6_000; round++) {
    for (const left = [...ways]; left.length > 0;) {
      const { send, ms } = left.splice(Math.floor(Math.random() * left.length), 1)[0]!;
      const startedMs = performance.now();
      await (await send(`user:${round}`)).text();
      if (round >= 3_000) ms.push(performance.now() - startedMs);
    }
  }
  const [straight, ...others] = ways.map(({ ms }) => median(ms));
  return [(straight! * 1_000).toFixed(0), ...others.map((ms) => (ms / straight!).toFixed(2))];
}

/** From the member's call of `updateSelf()` until `watch()` of each client yields it. */
async function watch(): Promise<string[]> {
  const clients = [client];
  const delayOf = async (one: ClusterClient) => {
    const before = one.members[0]!.metadata.changedAt;
    for await (const { members } of one.watch({ signal: AbortSignal.timeout(30_000) })) {
      const { changedAt } = members[0]!.metadata;
      if (changedAt !== before) return Date.now() - Number(changedAt);
    }
    throw new Error(`A client missed a change: ${one.problems}`);
  };
  const changes = async () => {
    const rounds: number[][] = [];
    for (let round = 0; round < 15; round++) {
      const delays = Promise.all(clients.map(delayOf));
      await rest(100);
      await (await fetch(`${base}/change`)).text();
      rounds.push(await delays);
    }
    return rounds;
  };
  const alone = (await changes()).flat();
  while (clients.length < (what === "etcd" ? 100 : 1_000)) clients.push(await connect());
  const rounds = await changes();
  const lasts = rounds.map((delays) => Math.max(...delays));
  return [median(alone), median(rounds.flat()), median(lasts), Math.max(...lasts)].map(String);
}

console.log((await (what === "calls" ? calls() : watch())).join(" | "));
process.exit();
