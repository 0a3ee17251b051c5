// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { mkdtempSync, realpathSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { describe, it } from "node:test";
import { needs } from "../_needs.ts";
import { eventually } from "../support/program.ts";
import { readSurface } from "./read_surface.ts";
import { breakingChanges, type Surface } from "./surface.ts";

const RELEASED = `
export type Reason = "full" | "late";
export interface OpenOptions { name?: string; mode: "fast" | "safe" }
export interface Result { size: number }
export function open(path: string, retries?: number): void {}
export class Box { constructor(size = 1) {} close(): void {} private inner(): void {} }
`;

async function surfaceOf(source: string): Promise<Surface> {
  const folder = `${realpathSync(mkdtempSync(`${tmpdir()}/surface-`))}/`;
  try {
    const exports = { ".": "./mod.ts", "./box": "./box.ts" };
    writeFileSync(`${folder}deno.json`, JSON.stringify({ exports, tasks: {} }));
    writeFileSync(`${folder}mod.ts`, source);
    writeFileSync(`${folder}box.ts`, 'export { Box } from "./mod.ts";');
    return await readSurface(folder);
  } finally {
    // On Windows, a process holds its working directory for a moment after its exit.
    await eventually("it is removed", () => rm(folder, { recursive: true }).then(() => true));
  }
}

const withDenoDoc = "Deno" in globalThis ? needs("read", "write", "run", "env") : { skip: true };

describe("breakingChanges()", withDenoDoc, () => {
  const edits = [
    ["export function", "function", ". open was removed"],
    [' | "late"', "", '. Reason "late" was removed'],
    [' | "safe"', "", '. OpenOptions.mode "safe" was removed'],
    ["name?", "name", ". OpenOptions.name is now required"],
    ["name?", "zone: string; name?", ". OpenOptions.zone is now required"],
    ["retries?", "retries", ". open needs 2 arguments instead of 1"],
    ["close", "private close", ". Box.close was removed", "./box Box.close was removed"],
    ["name?", "zone?: string; name?"],
    ["size: number", "size: number; count: number"],
    ["Result {", "Result extends Base {} export interface Base {"],
    ["private inner(): void {}", ""],
  ];
  for (const [from, to, ...expected] of edits) {
    it(`${expected.length > 0 ? "reports" : "allows"} replacing '${from}' by '${to}'`, async () => {
      const current = await surfaceOf(RELEASED.replace(from!, to!));
      assertEquals(breakingChanges(await surfaceOf(RELEASED), current), expected);
    });
  }
});

describe("a removed task", () => {
  it("is a breaking change, unless it is one of the bench: tasks", () => {
    const released = { "deno task bench": 0, "deno task bench:sets": 0, "deno task demo": 0 };
    assertEquals(breakingChanges(released, {}), [
      "deno task bench was removed",
      "deno task demo was removed",
    ]);
  });
});

describe("an intended removal", () => {
  it("excuses only its exact name", () => {
    const released = { "./raft RaftOptions.thriftyMs": 0, "./raft RaftOptions.thrifty": 0 };
    assertEquals(breakingChanges(released, {}), ["./raft RaftOptions.thrifty was removed"]);
  });
});
