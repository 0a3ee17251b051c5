/**
 * A real Redis for tests and benchmarks, on a free port of 127.0.0.1 and in a temporary directory.
 *
 * @module
 */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import process from "node:process";
import { freePorts } from "../_free_ports.ts";
import { needs } from "../_needs.ts";
import { Program } from "./program.ts";

/** Options of {@link startRedis}. */
export interface TestRedisOptions {
  /** Whether each write is synced to disk. Otherwise it persists nothing. @default {false} */
  readonly fsync?: boolean;
  /** The server that this one replicates. */
  readonly primary?: TestRedis | undefined;
}

/** Options for `describe`. Without `redis-server` tests are skipped; in CI they fail. */
export function needsRedis(): { readonly skip: string | false } {
  const { skip } = needs("net", "read", "write", "env", "sys", "run");
  if (skip || process.env["CI"] === "true") return { skip };
  return { skip: spawnSync("redis-server", ["--version"]).status !== 0 && "needs redis-server" };
}

/** Resolves when the server accepts connections. */
export async function startRedis(options: TestRedisOptions = {}): Promise<TestRedis> {
  const server = new TestRedis((await freePorts(1))[0]!, options);
  try {
    await server.writes("out", "Ready to accept");
    return server;
  } catch (error) {
    await server.end();
    throw error;
  }
}

/** The server's process. Its directory is deleted when it ends. */
export class TestRedis extends Program {
  readonly port: number;

  constructor(port: number, { fsync = false, primary }: TestRedisOptions) {
    const cwd = mkdtempSync(`${tmpdir()}/ck-redis-`);
    super([
      "redis-server",
      ...["--bind", "127.0.0.1", "--port", `${port}`, "--save", ""],
      ...["--repl-diskless-sync-delay", "0"],
      ...fsync ? ["--appendonly", "yes", "--appendfsync", "always"] : [],
      ...primary ? ["--replicaof", "127.0.0.1", `${primary.port}`] : [],
    ], { cwd });
    this.port = port;
    void this.ended.then(() => rmSync(cwd, { recursive: true, force: true }));
  }

  /** The options with which ioredis and BullMQ connect. */
  get connection(): { readonly host: string; readonly port: number } {
    return { host: "127.0.0.1", port: this.port };
  }
}
