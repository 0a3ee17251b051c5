// deno-lint-ignore-file no-console
/**
 * `deno task memory:failures [--runtime deno|bun|node] [--only plain|dir|thread|dir+thread] [--bytes N]
 * [--uploads N] [--limit MIB]`: three members, each in a cgroup of the smallest documented size, get
 * writes of 100 B to 500 kB until the store is full, and one lists it and backs it up. Then one restarts, and loads or
 * receives all data again. The kernel may kill none. In further trials the writes are concurrent HTTP
 * uploads, and the cgroups are as much larger as the manual says. Needs root on Linux.
 * Exit codes: 0 success, 1 failure, 2 usage error.
 */
import { assert, assertEquals } from "@std/assert";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import process from "node:process";
import { parseArgs } from "node:util";
import { freePorts } from "../../tests/_free_ports.ts";
import { endProgramsAtExit, Program } from "../../tests/support/program.ts";
import type { Remote } from "../../tests/support/remote.ts";
import { commandOf, type RuntimeName, RUNTIMES } from "../runtimes.ts";
import { choice, help, integerFlag, parseOrExit, usage } from "../usage.ts";
import { Container } from "./memory/container.ts";
import type { member } from "./memory/member.ts";

const ACTION = "run the trials of memory";
const MIB = 1024 * 1024;
const MODES = ["plain", "dir", "thread", "dir+thread"] as const;
const VALUE_BYTES = [100, 10_000, 500_000];
/** The minimums that the manual states. */
const SMALLEST_MIB = 256, SMALLEST_THREADED_MIB = 320;
/** The manual adds this multiple of a body's size for each concurrent upload. */
const UPLOAD_FACTOR = 16;
const UPLOADS = { valueBytes: 500_000, uploads: 64 };
const TIMEOUT_MS = 600_000;
const MEMBER = new URL("memory/member.ts", import.meta.url);

interface Trial {
  readonly name: RuntimeName;
  readonly mode: typeof MODES[number];
  readonly valueBytes: number;
  /** The number of concurrent HTTP clients. With 0 the member makes the values itself. */
  readonly uploads: number;
  readonly limitMib: number;
}

/** The writes that were acknowledged, and those that failed on a busy machine and may have been stored. */
type Written = readonly [acknowledged: number, unsure: number];

/** Uploads until the store is full. */
async function upload(port: number, { valueBytes, uploads }: Trial): Promise<Written> {
  // One character beyond Latin-1 makes a string take two bytes for each of its characters.
  const body = new TextEncoder().encode("€".padEnd(valueBytes - 2, crypto.randomUUID()));
  let started = 0, acknowledged = 0, unsure = 0;
  await Promise.all(Array.from({ length: uploads }, async () => {
    for (;;) {
      const response = await fetch(`http://127.0.0.1:${port}/${started++}`, {
        method: "PUT",
        body,
      });
      const reason = await response.text();
      if (reason === "full") return;
      assert(response.ok || reason === "timeout" || reason === "overloaded", reason);
      if (response.ok) acknowledged++;
      else unsure++;
    }
  }));
  return [acknowledged, unsure];
}

/** @returns Whether it passed. */
async function runTrial(trial: Trial): Promise<boolean> {
  const { name, mode, valueBytes, uploads, limitMib } = trial;
  await using stack = new AsyncDisposableStack();
  const command = [...await commandOf(name), MEMBER];
  const root = mkdtempSync(`${tmpdir()}/ck-memory-`);
  stack.defer(() => rmSync(root, { recursive: true }));
  const [httpPort, ...ports] = await freePorts(4);
  const addrs = ports.map((port) => `127.0.0.1:${port}`);
  const containers = addrs.map(() => stack.use(new Container(limitMib * MIB)));
  let peakBytes = 0;
  const sampler = setInterval(() => {
    peakBytes = Math.max(peakBytes, ...containers.map(({ anonymousBytes }) => anonymousBytes));
  }, 20);
  stack.defer(() => clearInterval(sampler));

  const members: Remote<typeof member>[] = [];
  const start = (i: number): Promise<void> => {
    const program = new Program([...containers[i]!.prefix, ...command], { timeoutMs: TIMEOUT_MS });
    members[i] = stack.use(program) as Remote<typeof member>;
    return members[i].call("join", addrs[i]!, addrs, {
      ...(mode.includes("dir") && { dir: `${root}/${i}` }),
      thread: mode.includes("thread"),
    });
  };
  const load = uploads > 0 ? `${uploads} uploads of ` : "";
  const label = `${name}, ${mode}, ${load}${valueBytes} B in ${limitMib} MiB`;
  const peaks: string[] = [];
  const endStep = (step: string): void => {
    peaks.push(`${step} ${Math.round(peakBytes / MIB)} MiB`);
    peakBytes = 0;
  };
  try {
    await Promise.all(addrs.map((_, i) => start(i)));
    const [acknowledged, unsure]: Written = uploads > 0
      ? await members[0]!.call("serve", httpPort!).then(() => upload(httpPort!, trial))
      : [await members[0]!.call("fill", valueBytes, valueBytes < 1_000 ? 256 : 8), 0];
    endStep("writes");
    const count = await members[0]!.call("size", "list");
    assert(
      count >= acknowledged && count <= acknowledged + unsure,
      `${count} of ${acknowledged} listed`,
    );
    endStep("list");
    await members[0]!.call("backUp");
    endStep("backup");
    await members[1]!.call("leave");
    await members[1]![Symbol.asyncDispose]();
    await start(1);
    assertEquals(await members[1]!.call("size", "entries"), count);
    endStep("restart");
    assert(members.every(({ running }) => running), "a member was killed");
    const late = unsure > 0 ? `, with ${unsure} timed out or overloaded` : "";
    console.log(`${label}: full after ${count} writes${late}; peaks: ${peaks.join(", ")}`);
    return true;
  } catch (error) {
    const exits = members.map(({ code }) => code ?? "running").join(", ");
    endStep("then");
    console.log(`${label}: FAILED (${exits}); peaks: ${peaks.join(", ")}\n${error}`);
    return false;
  }
}

help(import.meta.url);
const text = { type: "string" } as const;
const options = { runtime: text, only: text, bytes: text, uploads: text, limit: text };
const flags = parseOrExit(ACTION, () => parseArgs({ options })).values;
const names = flags.runtime ? [choice(ACTION, "runtime", flags.runtime, RUNTIMES)] : RUNTIMES;
const modes = flags.only ? [choice(ACTION, "only", flags.only, MODES)] : MODES;
const loads = flags.bytes || flags.uploads
  ? [{
    valueBytes: flags.bytes ? integerFlag(ACTION, "bytes", flags.bytes, 1) : UPLOADS.valueBytes,
    uploads: flags.uploads ? integerFlag(ACTION, "uploads", flags.uploads, 1) : 0,
  }]
  : [...VALUE_BYTES.map((valueBytes) => ({ valueBytes, uploads: 0 })), UPLOADS];
const limit = flags.limit ? integerFlag(ACTION, "limit", flags.limit, 1) : undefined;
try {
  new Container(MIB)[Symbol.dispose]();
} catch (error) {
  usage(
    `Cannot ${ACTION} as this process may not create cgroups, which needs root on Linux: ${error}`,
  );
}
endProgramsAtExit();
let passed = 0, failed = 0;
for (const name of names) {
  for (const mode of modes) {
    for (const { valueBytes, uploads } of loads) {
      const smallestMib = mode.includes("thread") ? SMALLEST_THREADED_MIB : SMALLEST_MIB;
      const limitMib = limit ?? smallestMib + Math.ceil(uploads * UPLOAD_FACTOR * valueBytes / MIB);
      if (await runTrial({ name, mode, valueBytes, uploads, limitMib })) passed++;
      else failed++;
    }
  }
}
console.log(`memory:failures: ${passed} passed, ${failed} failed`);
process.exit(failed === 0 ? 0 : 1);
