import { spawnSync } from "node:child_process";
import { tmpdir } from "node:os";
import process from "node:process";
import { freePorts } from "../../../tests/_free_ports.ts";
import { needs } from "../../../tests/_needs.ts";
import { Program } from "../../../tests/support/program.ts";

export const skip: string | boolean = needs("net", "read", "env", "sys", "run").skip ||
  (process.env.CI !== "true" && spawnSync("redis-server", ["--version"]).status !== 0 &&
    "needs redis-server");

/** Starts a Redis on loopback. */
export async function startRedis(): Promise<{ redis: Program; connection: object }> {
  const [port] = await freePorts(1);
  const args = ["--port", `${port}`, "--bind", "127.0.0.1", "--save", ""];
  const redis = new Program(["redis-server", ...args], { cwd: tmpdir() });
  await redis.writes("out", "Ready to accept");
  return { redis, connection: { host: "127.0.0.1", port } };
}
