import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import process from "node:process";
import { describe, it } from "node:test";
import { needs } from "../tests/_needs.ts";
import { exits, Started } from "./_harness.ts";

describe("up", needs("net", "run", "read", "write", "env", "sys"), () => {
  it("starts three processes, which the other commands find with their secret, and ends them", {
    timeout: 150_000,
  }, async () => {
    const place = { cwd: mkdtempSync(`${tmpdir()}/cli-`) };
    const file = `${place.cwd}/.cluster/secret`;
    const up = new Started(["up", "--port", "0", "--json"], place);
    try {
      await up.writes("out", "\n");
      const { url, members } = JSON.parse(up.out);
      assertEquals(statSync(file).mode & 0o777, 0o600);
      assert(!up.out.includes(readFileSync(file, "utf8").trim()));
      const page = await fetch(url, { headers: { accept: "text/html" } });
      assertStringIncludes(await page.text(), 'data-member="c"');
      assertStringIncludes(
        (await exits(1, ["up", "--port", new URL(url).port], place)).err,
        "is in use",
      );
      await exits(0, ["drain", "c"], place);

      process.kill(members[0].pid, "SIGKILL");
      await up.writes("err", "a has ended");
      assertStringIncludes((await exits(0, ["top", "--count", "1"], place)).out, "as b sees it");
      up.child.stdin!.write("\n");
      await up.writes("err", "a starts again");

      process.kill(up.child.pid!, "SIGINT"); // after `child.kill()` Deno tells no exit code
      assertEquals((await up.ended).code, 0);
      assert(!existsSync(`${place.cwd}/.cluster/ports`));
    } finally {
      up.child.kill("SIGKILL");
      await up.ended;
      rmSync(place.cwd, { recursive: true });
    }
  });
});
