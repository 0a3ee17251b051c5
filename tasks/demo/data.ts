// deno-lint-ignore-file no-console
/**
 * `deno task demo:data [NAME] [--once] [--small]`: the examples in `examples/cluster/`, or the one of that name, each as ten processes on Deno, Bun and
 * Node. 1,000 keys are written, another member joins, one is killed with SIGKILL and comes back. After each step it says what moved and how many
 * keys are missing, and exits with 1 if one is that must not be. With a name and without `--once` the members run on until Ctrl-C.
 * `--small` begins with three processes and 100 keys.
 *
 * @module
 */
import { examples, Story } from "../../examples/cluster/story.ts";
import { fromSource, packages, runtime } from "../runtimes.ts";
import { help, usage } from "../usage.ts";

help(import.meta.url);
const asked = Deno.args.filter((arg) => arg !== "--once" && arg !== "--small");
const names = Object.keys(examples);
if (asked.length > 1 || asked.some((name) => !names.includes(name))) {
  usage(`Cannot run an example as NAME must be one of ${names.join()}: current value is ${asked}`);
}
const stays = asked.length === 1 && !Deno.args.includes("--once");
const size = Deno.args.includes("--small")
  ? { members: 3, keys: 100 }
  : { members: 10, keys: 1_000 };

await packages();
const commands = [
  [Deno.execPath(), "run", "-A", "--no-check"],
  [await runtime("bun")],
  await fromSource(),
];
const interrupted = Promise.withResolvers<void>();
let isInterrupted = false;
Deno.addSignalListener("SIGINT", () => {
  isInterrupted = true;
  interrupted.resolve();
});

const began = performance.now();
let passed = 0;
let failed = 0;
for (const name of asked.length > 0 ? asked : names) {
  if (isInterrupted) break;
  console.log(name);
  const story = new Story(name, commands, (line) => {
    console.log(`${((performance.now() - began) / 1_000).toFixed(1).padStart(6)} s  ${line}`);
  });
  try {
    await Promise.race([
      story.play(size),
      interrupted.promise.then(() => Promise.reject(new Error(`${name} was interrupted`))),
    ]);
    if (stays) {
      console.log(`It runs until Ctrl-C:\n${story.urls.join("\n")}`);
      await interrupted.promise;
    }
  } catch (error) {
    failed++;
    console.error(error);
  } finally {
    await story.close();
  }
  passed += story.passed;
}
console.log(`demo:data: ${passed} passed, ${failed} failed`);
Deno.exit(failed === 0 ? 0 : 1);
