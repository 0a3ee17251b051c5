/**
 * `deno task demo:registry [--once]` runs `examples/service-registry.ts` as five processes on Deno,
 * Bun and Node. They publish keys; one is paused and resumed, one is killed and restarted, and one
 * leaves. The others' watchers must report exactly those events. With `--once` the demo then exits,
 * with 0 only if every step was observed. Otherwise it runs until Ctrl-C.
 *
 * @module
 */
import { delay } from "@std/async";
import { RegistryStory } from "../../examples/registry/registry_story.ts";
import { freePorts } from "../../tests/_free_ports.ts";
import { allCommands, packages, rootFolder } from "../runtimes.ts";
import { help } from "../usage.ts";

help(import.meta.url);
const once = Deno.args.includes("--once");

await packages();
const program = `${rootFolder}examples/service-registry.ts`;
const commands = await allCommands();
const kinds = (["deno", "bun", "node", "node", "deno"] as const).map((runtime) => ({
  runtime,
  command: [...commands[runtime], program],
}));

const from = performance.now();
const story = new RegistryStory(kinds, await freePorts(kinds.length), (step) => {
  const seconds = ((performance.now() - from) / 1000).toFixed(1);
  console.log(`${seconds.padStart(5)} s  ${step}`);
});

const interrupted = new AbortController();
Deno.addSignalListener("SIGINT", () => interrupted.abort());

let failure: unknown;
try {
  await story.play();
  console.log((await story.table()).join("\n"));
  while (!once) await delay(60_000, { signal: interrupted.signal });
} catch (error) {
  if (!interrupted.signal.aborted) failure = error;
}
try {
  if (failure === undefined) await story.leave();
} finally {
  await story.close();
}
if (failure !== undefined) console.error(String(failure));
const failed = failure === undefined ? 0 : 1;
console.log(`\ndemo:registry: ${story.seen.length} passed, ${failed} failed`);
Deno.exit(failed);
