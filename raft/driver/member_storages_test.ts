// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { emptyConfig } from "../core/group/config.ts";
import type { ClusterConfig } from "../core/entry.ts";
import type { KnownStorage } from "../log_store.ts";
import { MemberStorages } from "./member_storages.ts";

const of = (...voters: readonly string[]): ClusterConfig => ({ ...emptyConfig, voters });

function setUp(known: readonly KnownStorage[] = [], config = of("a", "b", "c")) {
  const disk = {
    records: known,
    writes: 0,
    fault: undefined as Error | undefined,
    blocker: undefined as Promise<void> | undefined,
  };
  const failures: unknown[] = [];
  const storages = new MemberStorages(
    {
      known,
      remember: async (all) => {
        disk.writes++;
        await disk.blocker;
        if (disk.fault !== undefined) throw disk.fault;
        disk.records = all;
      },
      failed: (error) => failures.push(error),
    },
    { config, configIndex: 1 },
  );
  return { disk, failures, storages };
}

describe("MemberStorages", () => {
  it("persists a storage ID before admitting the member, and rejects a different one", async () => {
    const { disk, storages } = setUp();
    const saving = Promise.withResolvers<void>();
    disk.blocker = saving.promise;
    let admitted = 0;
    // A member's control and append streams connect concurrently.
    const both = [storages.admit("b", "0b"), storages.admit("b", "0b")].map(async (one) => {
      assertEquals(await one, undefined);
      admitted++;
    });
    const refusal = await storages.admit("b", "xx");
    assert(refusal?.includes("lost its votes. Remedy: stop it, remove 'b'"), refusal);
    assertEquals([admitted, disk.records.length], [0, 0]);
    saving.resolve();
    await Promise.all(both);
    assertEquals(disk.records, [{ id: "b", storageId: "0b", since: 1 }]);
    assertEquals(disk.writes, 1);
    assert(await storages.admit("b", "") !== undefined, "a missing ID is a mismatch");
  });

  it("persists a member admitted just as another write completes", async () => {
    for (let late = 0; late < 12; late++) {
      const { disk, storages } = setUp();
      const saving = Promise.withResolvers<void>();
      disk.blocker = saving.promise;
      const first = storages.admit("b", "0b");
      saving.resolve();
      for (let turn = 0; turn < late; turn++) await Promise.resolve();
      await storages.admit("c", "0c");
      assertEquals(disk.records.map(({ id }) => id), ["b", "c"], `${late} microtasks later`);
      await first;
    }
  });

  it("does not admit a member until its storage ID is persisted", async () => {
    const { disk, storages } = setUp();
    disk.fault = new Error("ENOSPC");
    await assertRejects(() => storages.admit("b", "0b"), Error, "ENOSPC");
    await assertRejects(() => storages.admit("b", "0b"), Error, "ENOSPC");
    assert(await storages.admit("b", "xx") !== undefined);
    disk.fault = undefined;
    assertEquals(await storages.admit("b", "0b"), undefined);
    assertEquals(disk.records.length, 1);
  });

  it("admits a known member on a full disk, and saves its new address later", async () => {
    const { disk, failures, storages } = setUp();
    await storages.admit("b", "0b");
    disk.fault = new Error("ENOSPC");
    assertEquals(await storages.admit("b", "0b", "10.0.0.9:1"), undefined);
    assertEquals(failures.length, 1);
    await assertRejects(() => storages.admit("c", "0c"), Error, "ENOSPC");
    disk.fault = undefined;
    await storages.admit("c", "0c");
    assertEquals(disk.records[0].address, "10.0.0.9:1");
  });

  it("records only members, including peers added while connected", async () => {
    const { disk, failures, storages } = setUp();
    assertEquals(await storages.admit("d", "0d"), undefined);
    assertEquals(await storages.admit("e", ""), undefined);
    assertEquals(disk.writes, 0);
    storages.changed(of("a", "b", "c", "d"), 9, [["b", "0b"], ["d", "0d"], ["x", "0x"]]);
    assertEquals(await storages.admit("d", "0d"), undefined);
    assertEquals(disk.records.map(({ id, since }) => [id, since]), [["b", 9], ["d", 9]]);
    disk.fault = new Error("EIO");
    storages.changed(of("a", "b", "c", "d", "e"), 12, [["e", "0e"]]);
    await assertRejects(() => storages.admit("e", "0e"), Error, "EIO");
    assertEquals(failures, [disk.fault]);
  });

  it("keeps a member that is re-added before its removal is applied", async () => {
    for (const when of ["while its streams are open", "at its next handshake"]) {
      const { storages } = setUp([{ id: "b", storageId: "0b", since: 1 }]);
      storages.changed(of("a", "c"), 65, [["b", "0b"]]);
      storages.changed(of("a", "b", "c"), 68, when.startsWith("while") ? [["b", "0b"]] : []);
      if (when.startsWith("at")) assertEquals(await storages.admit("b", "0b"), undefined);
      storages.applied(of("a", "c"), 65);
      storages.applied(of("a", "b", "c"), 68);
      assert(await storages.admit("b", "xx") !== undefined, when);
    }
  });

  it("forgets a removed member first seen in a truncated configuration", async () => {
    const { storages } = setUp();
    storages.changed(of("a", "b", "c"), 68, [["b", "0b"]]);
    storages.changed(of("a", "b", "c"), 60, []);
    storages.changed(of("a", "c"), 66, []);
    storages.applied(of("a", "c"), 66);
    storages.changed(of("a", "b", "c"), 67, []);
    assertEquals(await storages.admit("b", "xx"), undefined);
  });

  it("forgets removed members, but not those newer than a replayed configuration", async () => {
    const before = [
      { id: "b", storageId: "0b", since: 1 },
      { id: "d", storageId: "0d", since: 9 },
    ];
    const { disk, storages } = setUp(before, of("a", "b", "d"));
    storages.applied(of("a", "b", "c"), 1);
    storages.applied(of("a", "b", "d"), 9);
    assertEquals(disk.writes, 0);
    assert(await storages.admit("b", "xx") !== undefined);
    assert(await storages.admit("d", "xx") !== undefined);
    storages.applied(of("a", "d"), 12);
    storages.changed(of("a", "b", "d"), 13, []);
    assertEquals(await storages.admit("b", "xx"), undefined);
    assertEquals(disk.records.map(({ id, storageId }) => [id, storageId]), [
      ["d", "0d"],
      ["b", "xx"],
    ]);
    // The removal is applied again after a restart.
    const later = setUp(disk.records, of("a", "b", "d"));
    later.storages.applied(of("a", "d"), 12);
    assert(await later.storages.admit("b", "0b") !== undefined);
  });
});
