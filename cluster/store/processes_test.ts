// @ts-nocheck: test code
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { describe, it } from "node:test";
import { needs } from "../../tests/_needs.ts";
import { Soak } from "../../tests/support/soak.ts";
import { thisRuntime } from "../../tests/support/program.ts";

describe("stores in processes", needs("net", "read", "write", "env", "sys", "run"), () => {
  // `deno task soak:data` has all the other events.
  it("kill -9 of all members under writes loses nothing", { timeout: 300_000 }, async () => {
    const directory = await mkdtemp(`${tmpdir()}/soak-`);
    try {
      const commands = [thisRuntime()];
      await using soak = new Soak({ seed: 1, commands, directory, members: 3, leaseMs: 1_000 });
      await soak.start();
      await soak.play("kill all");
      await soak.check();
    } finally {
      await rm(directory, { recursive: true });
    }
  });
});
