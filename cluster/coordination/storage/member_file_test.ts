// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { readWhole, writeAtomically } from "../../../kit/files/file_system.ts";
import { filesOn } from "../../../raft/wal/_harness_files.ts";
import { SimDisk } from "../../../sim/disk/disk.ts";
import { decodeChecked } from "./checked_json.ts";
import { DiskStorage } from "./disk_storage.ts";

const IDENTITY = {
  name: "a",
  clusterName: "shop",
  incarnation: 1_234,
  cluster: "7f.1",
  raftId: "a",
};

async function directory() {
  const disk = new SimDisk(() => 0.5), files = filesOn(disk);
  const use = async (act = () => {}) => {
    const storage = new DiskStorage({ directory: "d", ...IDENTITY, files });
    const identity = await storage.open();
    await act(storage);
    await storage.close();
    return identity;
  };
  const put = (name, bytes) => writeAtomically(files, "d", { name, bytes });
  await use(async (storage) => (await storage.requireLevel(8), storage.fresh(IDENTITY)));
  return { disk, files, use, put };
}

describe("member.json", () => {
  it("survives any flipped bit, lost end or deletion in either file", async () => {
    const name = fc.constantFrom("member.json", "member.json.copy");
    const harm = fc.constantFrom("flip", "cut", "delete");
    await fc.assert(
      fc.property(name, harm, fc.nat(), async (name, harm, draw) => {
        const { files, use, put } = await directory();
        const { format: _, ...expected } = await use();
        const bytes = await readWhole(files, `d/${name}`), at = (draw >> 3) % bytes.length;
        bytes[at] ^= 1 << (draw & 7);
        if (harm === "delete") await files.remove(`d/${name}`);
        else await put(name, harm === "cut" ? bytes.subarray(0, at) : bytes);
        for (
          const other of [undefined, name === "member.json" ? "member.json.copy" : "member.json"]
        ) {
          if (other) await files.remove(`d/${other}`);
          const found = await use();
          for (const key of Object.keys(expected)) assertEquals(found[key], expected[key]);
        }
      }),
      { numRuns: 300 },
    );
  });

  it("is refused unchanged when its copy is damaged too", async () => {
    const { files, use, put } = await directory();
    for (const name of ["member.json", "member.json.copy"]) await put(name, Uint8Array.of(123));
    await assertRejects(use, Error, "d/member.json as it is damaged");
    assertEquals([...await readWhole(files, "d/member.json")], [123]);
  });

  it("is preferred to its copy after an earlier release has rewritten it", async () => {
    const { use, put } = await directory();
    const rewritten = { name: "a", clusterName: "shop", life: 9_999, format: 7 };
    await put("member.json", new TextEncoder().encode(JSON.stringify(rewritten)));
    assertEquals((await use()).incarnation, 9_999);
  });

  it("decodes any bytes without an error", async () => {
    const json = fc.json().map((text) => new TextEncoder().encode(text));
    await fc.assert(fc.property(fc.oneof(fc.uint8Array(), json), (bytes) => {
      assert(["object", "undefined"].includes(typeof decodeChecked(bytes)));
    }));
  });
});

describe("a Raft log that is replaced", () => {
  async function after(act) {
    const { disk, files, use } = await directory();
    for (const folder of ["d/log-1", "d/log-1/snap"]) {
      await writeAtomically(files, folder, { name: "file", bytes: Uint8Array.of(1) });
    }
    await act(use, files);
    return disk.names.filter((name) => /file$|why/.test(name)).sort();
  }
  const kept = (folder) =>
    ["file", "snap-file", "why.txt"].map((name) => `d/aside/${folder}/${name}`);
  const proof = { reason: "committed", cluster: "7f.1" };

  it("is deleted on proof", async () => {
    assertEquals(await after((use) => use((storage) => storage.fresh(IDENTITY, proof))), []);
    assertEquals(await after((use) => use((storage) => storage.retire(IDENTITY, proof))), []);
  });

  it("is set aside without one, also if no member.json knows of it", async () => {
    const doubt = { doubt: "why" };
    assertEquals(
      await after((use) => use((storage) => storage.retire(IDENTITY, doubt))),
      kept("raft-1"),
    );
    assertEquals(await after((use) => use((storage) => storage.fresh(IDENTITY))), kept("raft-1"));
    assertEquals(
      await after(async (use, files) => {
        for (const name of ["member.json", "member.json.copy"]) await files.remove(`d/${name}`);
        await use((storage) => storage.fresh(IDENTITY, proof));
      }),
      kept("raft-1"),
    );
  });

  it("replaces earlier damaged files, but none that lack a proof", async () => {
    const names = await after(async (use, files) => {
      await use((storage) => storage.retire(IDENTITY, { doubt: "why" }));
      for (const name of ["old-file", "new-file"]) {
        await writeAtomically(files, "d/log-1", { name, bytes: Uint8Array.of(1) });
        await use((storage) => storage.retireDamaged(IDENTITY, "why", proof));
      }
    });
    assertEquals(names, [
      "d/aside/damaged-raft/new-file",
      "d/aside/damaged-raft/why.txt",
      ...kept("raft-1"),
    ]);
  });
});
