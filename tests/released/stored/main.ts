/**
 * `main.ts FIXTURE write|read DIRECTORY SERVER_URL`. A fixture's `read` must accept what its
 * `write` stored in every earlier release, so new kinds of data need a new fixture.
 *
 * @module
 */
import process from "node:process";

const [name, action, ...args] = process.argv.slice(2);
await (await import(`./${name}.ts`))[action!](...args);
process.exit(0);
