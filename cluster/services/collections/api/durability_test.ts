// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { postgres } from "../../../../mod.ts";
import { Machines } from "../../../acceptance/_harness.ts";
import { Members } from "../../../coordination/external/_harness.ts";
import { needsPostgres, startPostgres } from "../../../coordination/postgres/_harness.ts";
import { lists } from "../mod.ts";
import { assertCollections, writeCollections } from "./_harness.ts";

describe("lists and sets on disks", () => {
  it("survive a crash of all members, with their deadlines", { timeout: 110_000 }, async () => {
    const machines = await Machines.with("abc", { disk: true });
    const during = (use) => machines.time.during(use(machines.of("a").cluster));
    await during(writeCollections);
    await during((a) => lists(a, "brief").push("k", Array(100).fill(0), { ttlMs: 30_000 }));
    machines.kill("abc");
    await machines.time.during(Promise.all([..."abc"].map((name) => machines.start(name).started)));
    await during(assertCollections);
    assertEquals(await during((a) => lists(a, "brief").size("k")), 100);
    await machines.advance(30_000);
    assertEquals(await during((a) => lists(a, "brief").size("k")), 0);
  });
});

describe("lists and sets in PostgreSQL", needsPostgres(), () => {
  it("survive the end of all members, unless persist is false", { timeout: 110_000 }, async () => {
    const server = await startPostgres();
    const members = new Members({ connectionString: server.url, persist: true }, postgres);
    try {
      const a = await members.join("a", { partitions: 4 });
      await lists(a, "volatile", { persist: false }).push("k", Array(100).fill(0));
      await writeCollections(a);
      await a.close();
      const b = await members.join("b", { partitions: 4 });
      await assertCollections(b);
      assertEquals(await lists(b, "volatile").size("k"), 0);
    } finally {
      await members.close().finally(() => server.close());
    }
  });
});
