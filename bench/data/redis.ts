import { setTimeout } from "node:timers/promises";
import { freePorts } from "../../tests/_free_ports.ts";
import type { Bench } from "./harness.ts";
import type { functions } from "./redis_client.ts";
import { type Remote, startRemote } from "../../tests/support/remote.ts";
import { Program } from "../../tests/support/program.ts";

/** A primary, two replicas and three client processes. */
export interface Redis extends AsyncDisposable {
  readonly clients: readonly Remote<typeof functions>[];
  /** The resident memory of the primary. */
  residentBytes(): number;
}

/** Starts `redis-server` three times. `onDisk`: each write is synced. */
export async function startRedis({ command }: Bench, onDisk: boolean): Promise<Redis> {
  const directory = await Deno.makeTempDir();
  const ports = await freePorts(3);
  const servers = ports.map((port, i) => {
    Deno.mkdirSync(`${directory}/${port}`);
    const args = [
      ...`--port ${port} --bind 127.0.0.1 --repl-diskless-sync-delay 0 --save`.split(" "),
      "",
      ...["--enable-debug-command", "local"],
      ...onDisk ? ["--appendonly", "yes", "--appendfsync", "always"] : [],
      ...i > 0 ? ["--replicaof", "127.0.0.1", String(ports[0])] : [],
    ];
    return new Program(["redis-server", ...args], { cwd: `${directory}/${port}` });
  });
  const program = new URL("./redis_client.ts", import.meta.url);
  const clients = ports.map(() => startRemote<typeof functions>(command, program));
  const close = async () => {
    await Promise.all([
      ...servers,
      ...clients,
    ].map((one) => one.end()));
    await Deno.remove(directory, { recursive: true });
  };
  try {
    await setTimeout(1_000); // they listen by then
    await Promise.all(clients.map((one, i) => one.call("connect", ports[0]!, ports[1 + i % 2]!)));
  } catch (error) {
    await close();
    throw error;
  }
  return {
    clients,
    residentBytes: () =>
      1_024 *
      Number(/VmRSS:\s*(\d+)/.exec(Deno.readTextFileSync(`/proc/${servers[0]!.pid}/status`))![1]),
    [Symbol.asyncDispose]: close,
  };
}
