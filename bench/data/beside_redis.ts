import { setTimeout } from "node:timers/promises";
import { Remote } from "../../store/processes/_harness_remote.ts";
import { freePorts } from "../../tasks/free_ports.ts";
import { type Bench, Members, type Rows, together, WARM_MS } from "./bench.ts";
import type { functions } from "./redis_client.ts";

/** Three members that call themselves, then three processes that call Redis with two replicas. */
export async function besideRedis(bench: Bench, onDisk: boolean): Promise<Rows> {
  return { ...await store(bench, onDisk), ...await redis(bench, onDisk) };
}

async function store(bench: Bench, onDisk: boolean): Promise<Rows> {
  await using members = new Members(bench, onDisk ? { dir: await Deno.makeTempDir() } : {});
  await members.add(3);
  const run = (name: "write" | "read", ms: number) =>
    together(members.all.map((one) => one.call(name, bench.callers, ms)));
  await run("write", WARM_MS);
  return {
    "`set`": await run("write", bench.ms),
    "`set`, one caller": await together([members.all[0]!.call("write", 1, 1_000)]),
    ...(!onDisk && { "`get` from the nearest": await run("read", 1_000) }),
  };
}

async function redis({ command, callers, ms }: Bench, onDisk: boolean): Promise<Rows> {
  const directory = await Deno.makeTempDir();
  const ports = await freePorts(3);
  const servers = ports.map((port, i) => {
    Deno.mkdirSync(`${directory}/${port}`);
    const args = [
      ...[
        "--port",
        String(port),
        "--bind",
        "127.0.0.1",
        "--save",
        "",
        "--repl-diskless-sync-delay",
        "0",
      ],
      ...onDisk ? ["--appendonly", "yes", "--appendfsync", "always"] : [],
      ...i > 0 ? ["--replicaof", "127.0.0.1", String(ports[0])] : [],
    ];
    return new Deno.Command("redis-server", { args, cwd: `${directory}/${port}`, stdout: "null" })
      .spawn();
  });
  const program = new URL("./redis_client.ts", import.meta.url);
  const clients = ports.map(() => new Remote<typeof functions>(command, program));
  const run = (name: "write" | "writeTogether" | "read", ms: number) =>
    together(clients.map((one) => one.call(name, callers, ms)));
  try {
    await setTimeout(1_000); // they listen by then
    await Promise.all(
      clients.map((one, i) => one.call("connect", ports[0]!, ports[1 + i % 2]!, callers)),
    );
    await run("write", WARM_MS);
    return {
      "Redis: `SET`, `WAIT 2`": await run("write", ms),
      "Redis: one caller": await together([clients[0]!.call("write", 1, 1_000)]),
      "Redis: callers share one `WAIT 2`": await run("writeTogether", 1_000),
      ...(!onDisk && { "Redis: `GET` on a replica": await run("read", 1_000) }),
    };
  } finally {
    for (const server of servers) server.kill("SIGKILL");
    await Promise.all([
      ...servers.map(({ status }) => status),
      ...clients.map((one) => one.kill()),
    ]);
    await Deno.remove(directory, { recursive: true });
  }
}
