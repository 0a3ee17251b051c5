import process from "node:process";
import { assertSupportedRuntime } from "../kit/runtime_version.ts";
import { RELEASE } from "../kit/release.ts";
import { patternWarningOf, wordOf } from "../kit/pure/words.ts";
import { EXIT, Failure, type Outcome } from "./failure.ts";
import { type CommandName, helpOf, PROGRAM } from "./grammar.ts";
import { Invocation } from "./invocation.ts";
import { note, print, printable, printJson, stdoutUse } from "./terminal.ts";

type Handler = (invocation: Invocation) => Outcome | Promise<Outcome>;

const LOADERS: Readonly<Record<CommandName, () => Promise<Handler>>> = {
  up: async () => (await import("./commands/up.ts")).up,
  status: async () => (await import("./commands/status.ts")).status,
  top: async () => (await import("./commands/top.ts")).top,
  where: async () => (await import("./commands/where.ts")).where,
  jobs: async () => (await import("./commands/inventory.ts")).jobs,
  queues: async () => (await import("./commands/queues.ts")).queues,
  locks: async () => (await import("./commands/inventory.ts")).locks,
  stores: async () => (await import("./commands/inventory.ts")).stores,
  policies: async () => (await import("./commands/policies.ts")).policies,
  get: async () => (await import("./commands/data.ts")).get,
  keys: async () => (await import("./commands/data.ts")).keys,
  objects: async () => (await import("./commands/data.ts")).objects,
  clear: async () => (await import("./commands/clear.ts")).clear,
  remove: async () => (await import("./commands/remove.ts")).remove,
  plan: async () => (await import("./commands/plan.ts")).plan,
  drain: async () => (await import("./commands/drain.ts")).drain,
  backup: async () => (await import("./commands/backup.ts")).backup,
  restore: async () => (await import("./commands/backup.ts")).restore,
  "cancel-restore": async () => (await import("./commands/backup.ts")).cancelRestore,
  salvage: async () => (await import("./commands/salvage.ts")).salvage,
  recover: async () => (await import("./commands/recover.ts")).recover,
  token: async () => (await import("./commands/token.ts")).token,
  completion: async () => (await import("./commands/completion.ts")).completion,
};

/**
 * Runs one command with the input and output of this process. It never rejects: what goes wrong is printed. `up` starts its members by running
 * the main program again, which therefore has to pass its arguments on to here.
 *
 * @example Usage
 * ```ts
 * import { run } from "@ck/cluster/cli";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(await run(["--version"]), 0);
 * ```
 *
 * @param args What follows the name of the program.
 * @returns The exit code: 0 done, 1 failed, 2 usage, 3 unreachable, 4 degraded, 5 critical, 6 denied.
 */
export async function run(args: readonly string[]): Promise<number> {
  const invocation = new Invocation(args);
  stdoutUse.isBinary = false;
  process.stdout.off("error", outputFailed).on("error", outputFailed);
  try {
    assertSupportedRuntime("run");
    return EXIT[await outcomeOf(invocation)];
  } catch (error) {
    const { outcome, message } = error instanceof Failure
      ? error
      : new Failure("failed", wordOf(error));
    note([`${PROGRAM}: ${printable(message)}`]);
    if (invocation.has("json")) printJson({ error: message, reason: outcome });
    return EXIT[outcome];
  }
}

async function outcomeOf(invocation: Invocation): Promise<Outcome> {
  const [name, ...rest] = invocation.words;
  // These two are called by `up` and by shells.
  if (name === "__member") return await (await import("./commands/up_member.ts")).member();
  if (name === "__complete") return await (await import("./commands/completion.ts")).complete(rest);
  if (invocation.has("version")) print([RELEASE]);
  else if (name === "help") print(helpOf(rest[0]));
  else if (name === undefined || invocation.has("help")) print(helpOf(name));
  else {
    const command = invocation.command();
    const warning = patternWarningOf(invocation.text("prefix"), command);
    if (warning !== undefined) note([`${PROGRAM}: ${warning}`]);
    return await (await LOADERS[command]())(invocation);
  }
  return "done";
}

/** A closed pipe, as with `head`, is not a failure for text. */
function outputFailed(error: Error & { readonly code?: string }): void {
  if (stdoutUse.isBinary) return; // the command fails by its own write
  if (error.code === "EPIPE") process.exit();
  note([`${PROGRAM}: cannot write the output: ${error.message}`]);
  process.exit(EXIT.failed);
}
