/**
 * The process under test: a `Cluster`, a `RaftNode`, a `Node` or a client, through public exports
 * only. Each kind imports only what it needs, since startup is most of a run's processor time.
 *
 * @module
 */
import { once } from "node:events";
import module from "node:module";
import { connect, createServer } from "node:net";
import process from "node:process";
import { json } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import type { ClientStore, ClusterView, Logger } from "../../cluster/client/mod.ts";
import { serveCalls } from "../../tests/support/remote.ts";
import type { MemberConfig } from "./fleet.ts";
import type { Hold, Report, Request, Status } from "./history.ts";

type Operations = Readonly<Record<string, (request: Request) => unknown>>;

interface Subject {
  readonly operations: Operations;
  status(): Status;
  controller?(): Promise<string>;
}

const config: MemberConfig = JSON.parse(process.argv[2]!);
const { name, setup, peers, port, dir, tls, isMounted } = config;
const addr = peers[name]!;
const seeds = Object.values(peers);
const clusterName = "network";
const secret = "a secret for this check only";

const report = (line: Report) => void process.stdout.write(`${JSON.stringify(line)}\n`);
const reportTask = ({ data }: { data: number }) => report({ type: "ran", value: data });
const log = (level: string) => (message: string, fields: unknown = {}) => {
  const details = JSON.stringify(fields, (_, value) => value instanceof Error ? `${value}` : value);
  process.stderr.write(
    `${((Date.now() - config.originMs) / 1_000).toFixed(2)} ${level} ${message} ${details}\n`,
  );
};
const logger: Logger = { debug() {}, info: log("info"), warn: log("warn"), error: log("error") };
const leadersOf = ({ partitions }: Pick<ClusterView, "partitions">) =>
  partitions.map(({ leader }) => leader?.name ?? "-").join("");

async function serve(
  { fetch }: { fetch(request: globalThis.Request): Response | Promise<Response> },
): Promise<void> {
  const options = { hostname: "0.0.0.0", port, fetch };
  if (!isMounted) await (await import("../../transport/mod.ts")).listen(options);
  else if ("Deno" in globalThis) Deno.serve({ ...options, onListen() {} }, fetch);
  else if ("Bun" in globalThis) Reflect.get(globalThis, "Bun").serve(options);
  else (await import("@hono/node-server")).serve(options);
}

function storeOperations(
  store: Pick<ClientStore<unknown>, "get" | "set" | "update" | "increment">,
): Operations {
  return {
    get: async ({ key }) =>
      await store.get(key, setup["stale-reads"] ? { from: "nearest" } : {}) ?? 0,
    set: ({ key, value }) => store.set(key, value).then(() => value),
    cas: ({ key, expect, value }) => store.update(key, (old = 0) => old === expect ? value : old),
    increment: async ({ key }) => (await store.increment(key)).value,
    large: ({ key, bytes }) => store.set(key, "x".repeat(bytes)),
  };
}

async function coordination() {
  const { etcd, postgres, raft } = await import("../../mod.ts");
  const options = {
    dir: setup.dir ? dir : false as const,
    ...setup.lease && { leaseMs: Number(setup.lease) },
  };
  if (setup.coordination === "raft") return raft(options);
  if (setup.coordination === "etcd") return etcd({ ...options, endpoints: [config.databaseUrl] });
  const { persist = false, thread } = setup;
  if (thread) return postgres({ ...options, persist, connectionString: config.databaseUrl });
  const { default: pg } = await import("pg");
  const pool = new pg.Pool({
    connectionString: config.databaseUrl,
    connectionTimeoutMillis: 5_000,
  });
  return postgres({ ...options, pool, persist });
}

async function startCluster(): Promise<Subject> {
  const { Cluster } = await import("../../mod.ts");
  const { exclusive, objects } = await import("../../cluster/services/objects/mod.ts");
  const { channel, queue } = await import("../../cluster/services/messaging.ts");
  const options = {
    name,
    clusterName,
    advertiseAddr: addr,
    secret,
    logger,
    coordination: await coordination(),
  };
  const discovery = setup.coordination === "raft" ? { seeds } : {};
  const cluster = isMounted ? new Cluster(options) : await Cluster.join({
    ...options,
    ...discovery,
    ...tls && { tls },
    listen: addr,
    thread: setup.thread ?? false,
  });
  if (isMounted) {
    const { Hono } = await import("hono");
    await serve(new Hono().route("/", cluster.routes()).route("/cluster", cluster.api()));
    await cluster.start(discovery.seeds);
    process.on("SIGTERM", () => cluster.close().finally(() => process.exit()));
  }
  const tasks = queue<number>(cluster, "tasks");
  const messages = channel<Report>(cluster, "messages");
  const tallies = objects(
    cluster,
    "tally",
    ({ storage }) => ({ add: () => (storage.append(1), storage.size) }),
  );
  let sequence = 0;
  tasks.work(reportTask, { concurrency: 8 });
  messages.subscribe(report, { onGap: () => report({ type: "gap" }) });
  return {
    status: () => ({
      ...cluster.health,
      members: cluster.members.length,
      view: leadersOf(cluster),
      share: cluster.partitions.filter(({ replicas }) => replicas.some((one) => one.name === name))
        .length / cluster.partitions.length,
      isRebalancing: cluster.partitions.some(({ adding }) => adding),
    }),
    controller: async () => (await (await cluster.api().request("/status")).json()).controller,
    operations: {
      ...storeOperations(cluster.store("values")),
      object: ({ key }) => tallies.get(key).add(),
      task: ({ value }) => tasks.add(value),
      clientTask: ({ value }) => queue(cluster, "client").add(value),
      publish: ({ value }) =>
        messages.publish({
          type: "message",
          value,
          publisherPid: process.pid,
          sequence: ++sequence,
        }),
      lock: ({ key }) =>
        exclusive(cluster, key, async ({ token, signal }): Promise<Hold> => {
          const fromMs = Date.now();
          await delay(30);
          return { token, fromMs, toMs: Date.now(), aborted: signal.aborted };
        }, { signal: AbortSignal.timeout(30_000) }).catch((error) => {
          if (error.result === undefined) throw error;
          return { ...error.result as Hold, aborted: true };
        }),
    },
  };
}

async function startClient(): Promise<Subject> {
  const { createClient } = await import("../../cluster/client/mod.ts");
  const client = await createClient({ endpoints: seeds, secret, logger, ...tls && { tls } });
  let view = "";
  void (async () => {
    for await (const next of client.watch()) view = leadersOf(next);
  })();
  client.queue<number>("client").work(reportTask, { concurrency: 8 });
  return {
    status: () => ({ status: "healthy", ready: true, reasons: client.problems, view }),
    operations: {
      ...storeOperations(client.store("values")),
      object: ({ key }) => client.objects<{ add(): number }>("tally").get(key).add(),
      task: ({ value }) => client.queue("tasks").add(value),
    },
  };
}

async function startRaft(): Promise<Subject> {
  const { FileLogStore, FileSnapshotStore, RaftNode } = await import("../../raft/mod.ts");
  const { http2 } = await import("../../transport/mod.ts");
  const encode = (value: unknown) => new TextEncoder().encode(JSON.stringify(value));
  let state: Record<string, number> = {};
  const apply = (command: Uint8Array) => {
    const { op, key, expect, value }: Request = JSON.parse(new TextDecoder().decode(command));
    const old = state[key] ?? 0;
    if (op === "increment") return state[key] = old + 1;
    return state[key] = op === "cas" && old !== expect ? old : value;
  };
  const node = await RaftNode.open({
    id: name,
    clusterName,
    address: addr,
    transport: http2(),
    secret: false,
    forwardProposals: true,
    logger,
    log: new FileLogStore({ directory: dir, cluster: clusterName, nodeId: name }),
    snapshots: new FileSnapshotStore({ directory: `${dir}/snapshots` }),
    bootstrap: Object.entries(peers).map(([id, address]) => ({ id, address })),
    stateMachine: {
      apply: (batch) => batch.map(({ command }) => apply(command)),
      snapshot: () => [encode(state)],
      restore: async (chunks) => void (state = await json(chunks) as typeof state),
    },
  });
  await serve(node.routes());
  const propose = async (request: object) => (await node.propose(encode(request))).result;
  return {
    status() {
      const leader = node.status.leader?.id;
      return { status: leader ? "healthy" : "critical", ready: !!leader, view: leader };
    },
    controller: () => Promise.resolve(node.status.leader?.id ?? name),
    operations: {
      async get({ key }) {
        if (!setup["stale-reads"]) await node.readIndex();
        return state[key] ?? 0;
      },
      set: propose,
      cas: propose,
      increment: propose,
      large: ({ key, bytes }) => propose({ key, value: "x".repeat(bytes) }).then(() => {}),
    },
  };
}

async function startNode(): Promise<Subject> {
  const { Node, swim } = await import("../../mod.ts");
  const gossip = swim(setup.preset ? { preset: setup.preset as "lan" } : {});
  const node = new Node({ name, advertiseAddr: addr, clusterName, gossip, logger, secret: false });
  await serve(node.routes());
  await node.start(seeds);
  await node.changeState("participant");
  return {
    status: () => ({
      status: "healthy",
      ready: true,
      members: node.peers.filter(({ state }) => state === "participant").length,
      view: `${node.health.viewHash}`,
    }),
    operations: {},
  };
}

const kinds = { cluster: startCluster, client: startClient, raft: startRaft, node: startNode };
const subject = await kinds[config.kind as keyof typeof kinds]();
// Node would write its compile cache at exit, but this process is killed.
if (!("Deno" in globalThis || "Bun" in globalThis)) module.flushCompileCache();

serveCalls({
  ...subject.operations,
  controller: () => subject.controller?.(),
  fill: (count: number, bytes: number, callers: number) =>
    Promise.all(Array.from({ length: callers }, async (_, first) => {
      for (let at = first; at < count; at += callers) {
        await subject.operations["large"]!({ key: `fill-${bytes}-${at}`, bytes } as Request);
      }
    })),
  async receiveTcp() {
    const server = createServer((socket) => (socket.resume(), server.close()));
    await once(server.listen(port + 1, "0.0.0.0"), "listening");
  },
  sendTcp: (ip: string, bytes: number) =>
    once(connect(port + 1, ip).end(new Uint8Array(bytes)).resume(), "close"),
});

let reported = "";
setInterval(() => {
  const status = subject.status();
  if (JSON.stringify(status) !== reported) report({ type: "status", status });
  reported = JSON.stringify(status);
}, 200);
