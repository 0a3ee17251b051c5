// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { readIfPresent } from "../../../kit/files/file_system.ts";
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
      found.push(storage.closedProcessId);
      await storage.markClosed(processId);
      await storage.close();
    }
    assertEquals(found, [undefined, "first", "second"]);
    // The stored format is the bare id.
    assertEquals(new TextDecoder().decode(await readIfPresent(files, "data/closed")), "third");
  });
});
