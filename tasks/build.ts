/**
 * `deno task build` builds `dist/` for the npm package. `npm pack` does so automatically.
 *
 * @module
 */
import { build } from "./runtimes.ts";
import { help } from "./usage.ts";

help(import.meta.url);
await build();
