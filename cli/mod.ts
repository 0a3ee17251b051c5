/**
 * The command line: `up`, `status`, `top`, `where`, `plan`, `drain`, `recover`. This module is also a program:
 * `deno run -A jsr:@ck/cluster/cli up`.
 *
 * @module
 */
import { run } from "./run.ts";

export { run };

// Not awaited: in the built package, what commands load may import this file.
if (import.meta.main) {
  void run(globalThis.process.argv.slice(2)).then((code) => globalThis.process.exitCode = code);
}
