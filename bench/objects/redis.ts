import { execFileSync } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePorts } from "../../tests/_free_ports.ts";
import { eventually, Program } from "../../tests/support/program.ts";
import type { Usage } from "../../tests/support/remote.ts";

/** One Redis without replicas. */
export interface Redis extends AsyncDisposable {
  readonly port: number;
  usage(): Usage;
}

/** Starts one. `syncs`: with `appendfsync always`; else it keeps nothing on disk. */
export async function startRedis(syncs: boolean): Promise<Redis> {
  execFileSync("redis-server", ["--version"]); // fails at once where there is none
  const cwd = await mkdtemp(join(tmpdir(), "redis-"));
  const port = (await freePorts(1))[0]!;
  const disk = syncs ? ["--appendonly", "yes", "--appendfsync", "always"] : [];
  const args = ["--port", `${port}`, "--bind", "127.0.0.1", "--save", "", ...disk];
  const server = new Program(["redis-server", ...args], { cwd });
  await eventually("Redis listens", () => server.output.includes("Ready to accept"));
  return {
    port,
    usage() {
      const info = execFileSync("redis-cli", ["-h", "127.0.0.1", "-p", `${port}`, "info"])
        .toString();
      const used = (name: string) => Number(new RegExp(`^used_${name}:(.+)`, "m").exec(info)![1]);
      return { cpuMs: (used("cpu_sys") + used("cpu_user")) * 1_000, rssBytes: used("memory_rss") };
    },
    async [Symbol.asyncDispose]() {
      await server.end();
      await rm(cwd, { recursive: true });
    },
  };
}
