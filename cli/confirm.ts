import process from "node:process";
import { createInterface } from "node:readline";
import { Failure } from "./failure.ts";
import type { Invocation } from "./invocation.ts";
import { note, printable, releaseInput } from "./terminal.ts";

/** @throws {Failure} Unless the operator types yes, or has given `--yes`. */
export async function confirm(invocation: Invocation, question: string): Promise<void> {
  if (invocation.has("yes")) return;
  process.stderr.write(printable(`${question} Type yes: `));
  try {
    for await (const line of createInterface({ input: process.stdin })) {
      if (line.trim().toLowerCase() === "yes") return;
      break;
    }
  } finally {
    if (!process.stdin.isTTY) note([""]);
    releaseInput();
  }
  throw new Failure("failed", "nothing was changed: answer yes, or give --yes");
}
