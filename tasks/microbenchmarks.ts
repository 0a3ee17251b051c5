/**
 * `deno task bench [ARGUMENT]…` runs the micro-benchmarks, and passes its arguments to `deno bench`.
 *
 * @module
 */
import { exitCode } from "./runtimes.ts";
import { help } from "./usage.ts";

help(import.meta.url, "bench");
Deno.exit(await exitCode(Deno.execPath(), ["bench", "-A", ...Deno.args]));
