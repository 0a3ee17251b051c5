// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { copyFileSync, mkdirSync, mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";
import { needs } from "../tests/_needs.ts";

describe("rootFolder", needs("read", "write", "env"), () => {
  it("is a path, also where the clone's folder has a name with spaces", async () => {
    const folder = realpathSync(mkdtempSync(join(tmpdir(), "a clone é ")));
    try {
      mkdirSync(join(folder, "tasks"));
      const copy = join(folder, "tasks", "runtimes.ts");
      copyFileSync(fileURLToPath(new URL("./runtimes.ts", import.meta.url)), copy);
      const { rootFolder } = await import(pathToFileURL(copy).href);
      assertEquals(rootFolder, `${folder}/`);
    } finally {
      rmSync(folder, { recursive: true });
    }
  });
});
