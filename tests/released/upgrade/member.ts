/** A member under load, on this release or the last. Its argument is {@link MemberSettings} as JSON. */
import * as ck from "@ck/cluster";
import { channel, queue } from "@ck/cluster/messaging";
import { exclusive, objects, once } from "@ck/cluster/objects";
import process from "node:process";
import { isDeepStrictEqual } from "node:util";
import { serveCalls } from "../../support/remote.ts";
import type { Contents } from "./history.ts";
import { holdLock, LISTS, type Operations, report, SECRET, startLoad, valueOf } from "./load.ts";

export interface MemberSettings {
  readonly options: ck.JoinOptions;
  readonly dir: string | undefined;
  readonly databaseUrl: string | undefined;
}

const { options, dir, databaseUrl }: MemberSettings = JSON.parse(process.argv[2]!);
const coordination = databaseUrl === undefined ? ck.raft(dir ? { dir } : {}) : ck.postgres({
  pool: new (await import("pg")).default.Pool({ connectionString: databaseUrl }),
  persist: true,
});
const cluster = await ck.Cluster.join({ ...options, coordination, secret: SECRET });
const store = cluster.store("entries");
const counts = cluster.store<number>("counts");
const lists = objects(cluster, "list", ({ storage }) => ({
  add: (item: string) => storage.append(item),
  items: () => [...storage.entries()].map(([, item]) => item as string),
}));
once(cluster, "tick", "* * * * * *", ({ due }) => report({ type: "job", key: `${+due}` }));
cluster.addEventListener("partitionLost", () => report({ type: "partitionLost" }));
const [tasks, news] = [queue<string>(cluster, "tasks"), channel<string>(cluster, "news")];
tasks.work(({ data }) => report({ type: "task", key: data }), { concurrency: 4 });
await news.subscribe((sender) => report({ type: "received", key: sender }));

const operations: Operations = {
  write: (key) => store.set(key, valueOf(key)),
  count: () => counts.update("count", (count = 0) => count + 1),
  call: (key, round) => lists.get(`list ${round % LISTS}`).add(key),
  lock: () => exclusive(cluster, "lock", holdLock),
  add: (key) => tasks.add(key),
  publish: async () => await news.publish(cluster.self.name),
};

serveCalls({
  operations: () => Object.keys(operations),
  stopLoad: startLoad(operations),
  close: () => cluster.close(),
  /** Only in the current version, as the level is not public. */
  async level(): Promise<number> {
    const { internalsOf } = await import("../../../cluster/member/internals.ts");
    const { levelOf } = await import("../../../cluster/coordination/core/levels.ts");
    return levelOf(internalsOf(cluster, "read the level").running("read the level").state);
  },
  isSettled: (size: number): boolean =>
    cluster.health.ready && cluster.health.status === "healthy" &&
    cluster.members.length === size &&
    cluster.partitions.every(({ replicas }) => replicas.length === size) &&
    cluster.partitions.some(({ leader }) => leader?.name === cluster.self.name),
  async contents(keys: readonly string[]): Promise<Contents> {
    const values = await Promise.all(keys.map((key) => store.get(key)));
    const items = Array.from({ length: LISTS }, (_, i) => lists.get(`list ${i}`).items());
    return {
      lost: keys.filter((key, i) => !isDeepStrictEqual(values[i], valueOf(key))),
      items: (await Promise.all(items)).flat(),
      count: await counts.get("count") ?? 0,
    };
  },
});
