/** Kills three members under writes, and starts them again with one of them late. */
import { Cluster, etcd, raft } from "@ck/cluster";
import { exclusive } from "@ck/cluster/objects";
import { assert, assertEquals } from "@std/assert";
import { readFileSync, writeFileSync } from "node:fs";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { freePorts } from "../../_free_ports.ts";
import { Program } from "../../support/program.ts";
import { awaitHealthy, NAMES, range } from "./members.ts";

export interface KilledCluster {
  readonly dir: string;
  /** An empty etcd, which then coordinates the members. Its keys are kept in the directory. */
  readonly etcdUrl?: string;
  readonly maxProtocol?: number;
}

interface Acknowledged {
  readonly keys: readonly number[];
  readonly token: string;
}

const WRITES = 600;
const WRITERS = 12;

async function joinerOf(cluster: KilledCluster): Promise<(i: number) => Promise<Cluster>> {
  const { etcdUrl, maxProtocol } = cluster;
  const seeds = (await freePorts(NAMES.length)).map((port) => `127.0.0.1:${port}`);
  return (i) => {
    const dir = `${cluster.dir}/${NAMES[i]}`;
    return Cluster.join({
      name: NAMES[i]!,
      listen: seeds[i]!,
      ...etcdUrl === undefined
        ? { seeds, coordination: raft({ dir }) }
        : { clusterName: "shop", coordination: etcd({ endpoints: [etcdUrl], dir }) },
      ...maxProtocol !== undefined && { maxProtocol },
    });
  };
}

async function callEtcd(url: string, method: string, request: object): Promise<unknown> {
  const response = await fetch(`${url}/v3/kv/${method}`, {
    method: "POST",
    body: JSON.stringify(request),
  });
  assert(response.ok, `etcd answered ${response.status}`);
  return await response.json();
}

export async function writeKilled(cluster: KilledCluster): Promise<void> {
  const main = fileURLToPath(new URL("./main.ts", import.meta.url));
  const command = [
    process.execPath,
    main,
    "killed_cluster",
    "writeAndDie",
    JSON.stringify(cluster),
  ];
  const { output } = await new Program(command, { timeoutMs: 120_000 }).ended;
  assert(output.includes("all writes are acknowledged"), output);
  if (cluster.etcdUrl === undefined) return;
  const all = { key: btoa("\0"), range_end: btoa("\0") };
  const { kvs } = await callEtcd(cluster.etcdUrl, "range", all) as { kvs: unknown };
  writeFileSync(`${cluster.dir}/etcd.json`, JSON.stringify(kvs));
}

/** The process that {@link writeKilled} starts. */
export async function writeAndDie(json: string): Promise<void> {
  const cluster: KilledCluster = JSON.parse(json);
  const members = await Promise.all(range(NAMES.length).map(await joinerOf(cluster)));
  await awaitHealthy(members);
  await members[0]!.setting("flag").set(7);
  const token = await exclusive(members[0]!, "lock", ({ token }) => String(token));
  const keys: number[] = [];
  await Promise.all(
    range(WRITERS).map(async (writer) => {
      for (let key = writer; keys.length < WRITES; key += WRITERS) {
        await members[writer % members.length]!.store("orders").set(`${key}`, key);
        if (keys.push(key) < WRITES) continue;
        const acknowledged: Acknowledged = { keys, token };
        writeFileSync(`${cluster.dir}/acknowledged.json`, JSON.stringify(acknowledged));
        writeFileSync(process.stdout.fd, "all writes are acknowledged\n");
        process.kill(process.pid, "SIGKILL");
      }
    }),
  );
}

export async function readKilled(cluster: KilledCluster): Promise<void> {
  const read = (name: string) => JSON.parse(readFileSync(`${cluster.dir}/${name}`, "utf8"));
  const { keys, token }: Acknowledged = read("acknowledged.json");
  if (cluster.etcdUrl !== undefined) {
    for (const { key, value } of read("etcd.json")) {
      await callEtcd(cluster.etcdUrl, "put", { key, value });
    }
  }
  const verify = async (member: Cluster): Promise<void> => {
    const values = await Promise.all(keys.map((key) => member.store("orders").get(`${key}`)));
    assertEquals(values, [...keys], cluster.dir);
    assertEquals(member.setting("flag").value, 7);
  };
  const join = await joinerOf(cluster);
  const members = await Promise.all([join(0), join(1)]);
  await verify(members[0]);
  await members[1].store("orders").set("later", 1);
  const late = await join(2);
  await awaitHealthy([...members, late]);
  await verify(late);
  assertEquals(await late.store("orders").get("later"), 1);
  const next = await exclusive(late, "lock", ({ token }) => String(token));
  assert(BigInt(next) > BigInt(token), "the fencing token did not grow");
  await Promise.all([...members, late].map((one) => one.close()));
}
