// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import * as fs from "node:fs";
import { constants, tmpdir } from "node:os";
import { join, relative } from "node:path";
import process from "node:process";
import { needs } from "../../tests/_needs.ts";
import { nodeFileSystem, withPosixCode } from "./node_file_system.ts";

describe("nodeFileSystem.makeDirectory()", needs("read", "write", "sys"), () => {
  it("creates only the missing directories", async () => {
    const root = fs.mkdtempSync(join(tmpdir(), "ck-directories-"));
    try {
      const wanted = join(root, "a", "b", "c");
      await nodeFileSystem.makeDirectory(wanted);
      await nodeFileSystem.makeDirectory(wanted);
      await nodeFileSystem.makeDirectory(`${relative(process.cwd(), root)}/d/`);
      assertEquals((await nodeFileSystem.list(root)).toSorted(), ["a", "d"]);
      assertEquals(await nodeFileSystem.list(join(root, "a", "b")), ["c"]);
    } finally {
      fs.rmSync(root, { recursive: true });
    }
  });
});

describe("nodeFileSystem.syncDirectory()", needs("read", "write", "sys"), () => {
  it(
    "accepts a file system that cannot sync directories",
    needs("linux"),
    async () => {
      await nodeFileSystem.syncDirectory("/proc"); // its fsync fails with EINVAL
    },
  );

  it("reports other failures", async () => {
    const missing = join(tmpdir(), crypto.randomUUID());
    assertEquals((await assertRejects(() => nodeFileSystem.syncDirectory(missing))).code, "ENOENT");
  });
});

describe("withPosixCode()", needs("posix"), () => {
  it("names the errors that a runtime has only numbers for", () => {
    const quota = constants.errno.EDQUOT;
    const failed = (message: string, fields: object = {}) =>
      (withPosixCode(Object.assign(new Error(message), fields)) as { code?: unknown }).code;
    // A write to a full quota, inline and through the pool.
    assertEquals(failed("UNKNOWN: unknown error", { code: "UNKNOWN", errno: -quota }), "EDQUOT");
    const code = `Unknown system error -${quota}`;
    assertEquals(failed(`${code}: ${code}, write`, { code, errno: -quota }), "EDQUOT");
    assertEquals(failed(`Disk quota exceeded (os error ${quota})`), "EDQUOT");
    assertEquals(failed("ENOSPC: write", { code: "ENOSPC", errno: -1 }), "ENOSPC");
    assertEquals([failed("Bad"), failed("Bad", { code: "BAD" })], [undefined, "BAD"]);
  });
});
