/** The same data, with queue results and policies, in PostgreSQL, a directory and a backup. */
import { type Cluster, postgres, raft } from "@ck/cluster";
import { queue } from "@ck/cluster/messaging";
import { objects } from "@ck/cluster/objects";
import { assert, assertEquals, assertRejects } from "@std/assert";
import pg from "pg";
import { eventually } from "../../support/program.ts";
import { backUp, range, restore, withMember } from "./members.ts";

const VALUE = {
  date: new Date(86_400_000),
  map: new Map([["a", 2n ** 70n]]),
  text: "größe \0 \ud800",
};
const KEYS = range(300).map((i) => `key\0${i}`);
const CENTURY_MS = 100 * 365 * 86_400_000;
const TASKS = 6;
const KEY_CONCURRENCY = 2;

function defineBox(cluster: Cluster) {
  return objects(cluster, "box", ({ storage }) => ({
    put: (value: unknown) => storage.set("k", value),
    one: () => storage.get("k"),
  })).get("one");
}

export async function write(dir: string, connectionString: string): Promise<void> {
  await withMember(postgres({ persist: true, pool: new pg.Pool({ connectionString }) }), fill);
  await withMember(raft({ dir: `${dir}/member` }), async (cluster) => {
    await fill(cluster);
    await backUp(cluster, dir);
  });
}

export async function read(dir: string, connectionString: string): Promise<void> {
  await withMember(postgres({ persist: true, pool: new pg.Pool({ connectionString }) }), verify);
  await withMember(raft({ dir: `${dir}/member` }), verify);
  await withMember(raft(), async (cluster) => {
    await restore(cluster, dir);
    await verify(cluster);
  });
}

async function fill(cluster: Cluster): Promise<void> {
  await Promise.all(
    KEYS.map((key) => cluster.store("values").set(key, VALUE, { ttlMs: CENTURY_MS })),
  );
  await defineBox(cluster).put(VALUE);
  await cluster.setting("flag").set(VALUE);
  await cluster.store<number>("counts").increment("n", 41);
  const policy = { perKey: { concurrency: KEY_CONCURRENCY }, keepResultMs: CENTURY_MS };
  const hooks = queue(cluster, "hooks", policy);
  const worker = hooks.work(({ data }) => data ?? Promise.reject(new Error("no such tenant")));
  await hooks.result(await hooks.add(VALUE, { id: "done" }));
  await hooks.add(undefined, { id: "failing", attempts: 1 });
  await assertRejects(() => hooks.result("failing"));
  await worker.close();
  await hooks.pause();
  for (const i of range(TASKS)) await hooks.add(i, { key: "tenant", priority: 3 });
}

async function verify(cluster: Cluster): Promise<void> {
  const [values, hooks] = [cluster.store("values"), queue(cluster, "hooks")];
  assertEquals(
    new Map(await Array.fromAsync(values.list())),
    new Map(KEYS.map((key) => [key, VALUE])),
  );
  assert(Number((await values.entry(KEYS[7]!))?.expiresAt) < Infinity, "the expiry is missing");
  assertEquals([await defineBox(cluster).one(), cluster.setting("flag").value], [VALUE, VALUE]);
  assertEquals((await cluster.store<number>("counts").increment("n")).value, 42);
  assertEquals(await hooks.result("done"), VALUE);
  await assertRejects(() => hooks.result("failing"), Error, "no such tenant");
  assertEquals(await hooks.isPaused(), true);

  const started: unknown[] = [];
  const finish = Promise.withResolvers<void>();
  hooks.work(({ data }) => {
    started.push(data);
    return finish.promise;
  }, { concurrency: TASKS });
  await hooks.resume();
  await eventually("the first tasks run", () => started.length >= KEY_CONCURRENCY);
  assertEquals((await hooks.stats()).active, KEY_CONCURRENCY);
  finish.resolve();
  await eventually("all tasks ran", () => started.length >= TASKS);
  assertEquals(started, range(TASKS));
}
