// @ts-nocheck: test code
import { assertEquals, assertNotEquals } from "@std/assert";
import { readFileSync, renameSync } from "node:fs";
import process from "node:process";
import { describe, it } from "node:test";
import { needs } from "../../tests/_needs.ts";
import { temporaryDirectory } from "../../tests/released/fixtures.ts";
import { filesIn, reserveFolder, restoreFolder } from "./copies.ts";

const UNUSED_PID = 2 ** 30;

describe("a copy of the sources", needs("read", "write", "env", "run", "posix"), () => {
  it("is reused only after its process has ended", () => {
    using pool = temporaryDirectory();
    const first = reserveFolder(pool.path);
    assertNotEquals(reserveFolder(pool.path), first);
    renameSync(`${first}.owner-${process.pid}`, `${first}.owner-${UNUSED_PID}`);
    assertEquals(reserveFolder(pool.path), first);
    assertNotEquals(reserveFolder(pool.path), first);
  });

  it("keeps neither the previous bug nor a deleted file", () => {
    using dir = temporaryDirectory();
    const [bug, sound] = [Uint8Array.of(1), Uint8Array.of(2)];
    restoreFolder(dir.path, new Map([["a/b.ts", bug], ["a/c.ts", sound]]));
    restoreFolder(dir.path, new Map([["a/b.ts", sound]]));
    assertEquals(filesIn(dir.path), ["a/b.ts"]);
    assertEquals([...readFileSync(`${dir.path}/a/b.ts`)], [2]);
  });
});
