// deno-lint-ignore-file no-console
/**
 * `deno task demo:data [NAME] [--once] [--small]` runs the named example in `examples/cluster/`, or
 * all of them, as ten processes on Deno, Bun and Node. It writes 1,000 keys, adds a member under
 * writes, then kills one with SIGKILL and restarts it. After each step it reports the data moved and the keys
 * missing, and exits with 1 on an unexpected loss. With a name and without `--once`, the members
 * run until Ctrl-C. `--small` starts with three processes and 100 keys.
 *
 * @module
 */
import { examples, Story } from "../../examples/cluster/story.ts";
import { allCommands, packages } from "../runtimes.ts";
import { help, usage } from "../usage.ts";

help(import.meta.url);
const selected = Deno.args.filter((arg) => arg !== "--once" && arg !== "--small");
const names = Object.keys(examples);
if (selected.length > 1 || selected.some((name) => !names.includes(name))) {
  usage(
    `Cannot run an example as NAME must be one of ${names.join()}: current value is ${selected}`,
  );
}
const keepsRunning = selected.length === 1 && !Deno.args.includes("--once");
const size = Deno.args.includes("--small")
  ? { members: 3, keys: 100 }
  : { members: 10, keys: 1_000 };

await packages();
const commands = Object.values(await allCommands());
const interrupted = Promise.withResolvers<void>();
let isInterrupted = false;
Deno.addSignalListener("SIGINT", () => {
  isInterrupted = true;
  interrupted.resolve();
});

const began = performance.now();
let passed = 0;
let failed = 0;
for (const name of selected.length > 0 ? selected : names) {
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
    if (keepsRunning) {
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
