// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { filesOn } from "../../../raft/wal/_harness_files.ts";
import { SimDisk } from "../../../sim/disk/disk.ts";
import { ClusterError } from "../errors.ts";
import { DiskStorage } from "./disk_storage.ts";

describe("a superseded directory", () => {
  it("opens once its marker is renamed, which permits one change of cluster", async () => {
    const files = filesOn(new SimDisk(() => 0.5));
    const identity = {
      name: "b",
      clusterName: "shop",
      incarnation: 1,
      cluster: "7f.1",
      raftId: "b",
    };
    const use = async (act) => {
      const storage = new DiskStorage({ directory: "data", ...identity, files });
      await storage.open();
      await act(storage);
      await storage.close();
      return storage.mayRejoin;
    };
    assert(!await use((storage) => storage.save(identity)));
    await use((storage) => storage.markSuperseded("it was replaced"));
    const error = await assertRejects(() => use(() => {}), ClusterError, "as it was replaced");
    assertEquals(error.reason, "superseded");
    await files.rename("data/superseded", "data/rejoin");
    assert(await use((storage) => storage.requireLevel(7)));
    assert(!await use((storage) => storage.fresh({ ...identity, cluster: "7f.2" })));
    assert(!await use(() => {}));
  });
});

describe("a member's directory", () => {
  it("tells the next process which one has closed", async () => {
    const files = filesOn(new SimDisk(() => 0.5));
    const found = [];
    for (const processId of ["first", "second", "third"]) {
      const storage = new DiskStorage({ directory: "data", name: "b", clusterName: "shop", files });
      await storage.open();
      found.push(storage.closed);
      await storage.markClosed({ processId, atMs: 7 });
      await storage.close();
    }
    assertEquals(found, [undefined, { processId: "first", atMs: 7 }, {
      processId: "second",
      atMs: 7,
    }]);
  });

  for (const [disk, isFull] of [["a disk with room", false], ["a full disk", true]]) {
    it(`shows the time of a close only to the next process, on ${disk}`, async () => {
      const real = filesOn(new SimDisk(() => 0.5));
      const open = async (files) => {
        const storage = new DiskStorage({ directory: "data", name: "b", clusterName: "s", files });
        await storage.open();
        await storage.close();
        return storage;
      };
      const first = await open(real);
      await first.save({ name: "b", clusterName: "s", incarnation: 1 });
      await first.markClosed({ processId: "first", atMs: 7 });
      const full = {
        ...real,
        rename: (from, to) =>
          to.endsWith("/closed") ? Promise.reject(new Error("ENOSPC")) : real.rename(from, to),
      };
      assertEquals((await open(isFull ? full : real)).closed, { processId: "first", atMs: 7 });
      const cleared = isFull ? undefined : { processId: "first", atMs: 0 };
      assertEquals((await open(real)).closed, cleared);
    });
  }
});
