/**
 * `deno task demo:app [--app-port N] [--port N]`: starts three copies of `examples/without-redis`, an Express and Socket.IO application
 * with sessions, rate limits, a cache and background tasks. It takes the options of the CLI's `up`, and runs until Ctrl-C.
 *
 * @module
 */
import process from "node:process";
import { fileURLToPath } from "node:url";
import { run } from "../../cli/mod.ts";
import { help } from "../usage.ts";

help(import.meta.url);
process.env.SESSION_SECRET ??= crypto.randomUUID();
const file = fileURLToPath(
  new URL("../../examples/without-redis/with-cluster.ts", import.meta.url),
);
process.exitCode = await run(["up", file, ...process.argv.slice(2)]);
