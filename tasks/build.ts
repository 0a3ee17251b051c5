/**
 * `deno task build` builds `dist/` for the npm package. `npm pack` does so automatically.
 * The task then checks the size of each export against its budget.
 *
 * @module
 */
import { build, run, runtime } from "./runtimes.ts";
import { help } from "./usage.ts";

help(import.meta.url);
await build();
await run(await runtime("bun"), ["tasks/package/budget.mjs"]);
