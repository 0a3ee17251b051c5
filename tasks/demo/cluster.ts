// deno-lint-ignore-file no-console
/**
 * `deno task demo:cluster` runs ten members that share 16 partitions, as processes on Deno, Bun and
 * Node. Two are killed with SIGKILL, one shuts down gracefully, and all three restart. Exits with 0
 * only if every member observed every step.
 *
 * @module
 */
import { freePorts } from "../../tests/_free_ports.ts";
import { MemberProcess, type Seen } from "../../tests/_harness_members.ts";
import { allCommands, packages } from "../runtimes.ts";
import { help } from "../usage.ts";

help(import.meta.url);
await packages();
const commands = Object.values(await allCommands());

const began = performance.now();
let passed = 0;
function pass(what: string): void {
  passed++;
  console.log(`${((performance.now() - began) / 1_000).toFixed(1).padStart(6)} s  ${what}`);
}

const ports = await freePorts(10);
const seeds = ports.slice(0, 3).map((port) => `127.0.0.1:${port}`).join();
const start = (i: number) => new MemberProcess(ports[i]!, [seeds], commands[i % 3]!);
const members = ports.map((_, i) => start(i));

/** Waits until a condition holds on every running member. */
async function all(what: string, holds: (seen: Seen) => boolean): Promise<void> {
  await Promise.all(members.filter(({ running }) => running).map((one) => one.until(what, holds)));
  pass(what);
}

const isShared = (live: number) => (seen: Seen) =>
  seen.live.length === live && seen.led === 16 && seen.own >= 1 && seen.own <= 2;

let failure: unknown;
try {
  await all("ten members on three runtimes lead one or two partitions each", isShared(10));
  await Promise.all([members[0]!.end("SIGKILL"), members[4]!.end("SIGKILL")]);
  await all(
    "two were killed: the other eight lead all partitions",
    ({ live, led }) => live.length === 8 && led === 16,
  );
  await members[8]!.end("SIGTERM");
  await all(
    "one received SIGTERM and left",
    ({ live, members, led }) =>
      live.length === 7 && led === 16 && !members.includes(`m${ports[8]}`),
  );
  for (const i of [0, 4, 8]) members[i] = start(i);
  await all("all three are back, and lead their share", isShared(10));
} catch (error) {
  failure = error;
  console.error(error);
} finally {
  await Promise.all(members.map((one) => one.end("SIGKILL")));
}
console.log(`demo:cluster: ${passed} passed, ${failure === undefined ? 0 : 1} failed`);
Deno.exit(failure === undefined ? 0 : 1);
