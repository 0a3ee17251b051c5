// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { mkdtemp, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { describe, it } from "node:test";
import { SimDisk } from "../../sim/disk/disk.ts";
import { Streams } from "../../kit/pure/prng.ts";
import { needs } from "../../tests/_needs.ts";
import { memoryNetwork } from "../../transport/memory/memory.ts";
import { Group, initialVoters, Journal, line, type MemberOptions } from "./_harness_nodes.ts";
import { ProposalError } from "../errors.ts";
import { RaftNode } from "./raft_node.ts";
import { FileSnapshotStore } from "../snapshot/file_snapshot_store.ts";
import {
  DirectoryLockedError,
  StoragePoisonedError,
  StorageUnusableError,
} from "../storage_error.ts";
import { filesOn } from "../wal/_harness_files.ts";
import { Machine } from "../wal/_harness_store.ts";
import { FileLogStore } from "../wal/file_log_store.ts";

/** The disk storage of node `a`. */
function on(disk: SimDisk): MemberOptions {
  const files = filesOn(disk);
  return {
    bootstrap: initialVoters(["a"]),
    snapshotEntries: 10,
    trailingEntries: 2,
    log: new FileLogStore({
      directory: "d",
      cluster: "test",
      nodeId: "a",
      segmentBytes: 4096,
      reserveBytes: 2048,
      files,
      processes: new Machine(),
    }),
    snapshots: new FileSnapshotStore({ directory: "d/snap", files, chunkBytes: 1024 }),
  };
}

/** Proposes until the node rejects. */
async function proposeUntilFailure(
  group: Group,
  acknowledged: string[],
  limit: number,
): Promise<unknown> {
  const node = await group.leader();
  for (let i = 0; i < limit; i++) {
    const text = `${i}`.padEnd(100, ".");
    const { error } = await group.time.settled(node.propose(line(text)));
    if (error !== undefined) return error;
    acknowledged.push(text);
  }
  return undefined;
}

/** Restarts the node on a healthy disk and verifies all acknowledged commands. */
async function reopened(disk: SimDisk, acknowledged: readonly string[], where: string) {
  const group = new Group();
  const node = await group.start("a", on(disk));
  await group.leader();
  await group.time.value(node.readIndex());
  const { lines } = group.members.get("a")!.journal;
  assertEquals(lines.slice(0, acknowledged.length), acknowledged, where);
  assert(lines.length <= acknowledged.length + 1, where);
  await group.time.value(node.propose(line("after restart")));
  await group.close();
}

describe("RaftNode on a disk", () => {
  it("fails to start or halts when the disk fills, and loses no acknowledged command", async () => {
    const seen = new Set<string>();
    for (let capacity = 0; capacity <= 40_000; capacity += 1_000) {
      const disk = new SimDisk(new Streams(capacity).named("disk"), { capacityBytes: capacity });
      const group = new Group();
      const acknowledged: string[] = [];
      const where = `${capacity} bytes`;
      const opened = await group.start("a", on(disk)).catch((error: unknown) => error);
      if (opened instanceof RaftNode) {
        let halted: Error | undefined;
        opened.events.addEventListener("halted", ({ detail }) => halted = detail);
        const error = await proposeUntilFailure(group, acknowledged, 60);
        if (error !== undefined) {
          assert(error instanceof ProposalError, where);
          seen.add(`${error.outcome} ${error.reason}`);
          assert(opened.failure instanceof StoragePoisonedError && opened.failure.full, where);
          assertEquals([halted, opened.status.role], [opened.failure, "halted"], where);
        } else seen.add(`kept ${opened.stats.snapshots.failed > 0 ? "without snapshots" : "all"}`);
      } else {
        assert(opened instanceof StorageUnusableError || opened instanceof StoragePoisonedError);
        assert(opened.message.includes("ENOSPC"), where);
        seen.add(opened.name);
      }
      await group.close();
      disk.capacityBytes = Infinity;
      await reopened(disk, acknowledged, where);
    }
    for (const wanted of ["StorageUnusableError", "unknown halted", "kept all"]) {
      assert(seen.has(wanted), `${wanted}: ${[...seen]}`);
    }
  });

  it("fails to start or halts on a read-only disk, and changes nothing", async () => {
    const disk = new SimDisk(new Streams(1).named("disk"));
    const readOnly = () => disk.fault = ({ type }) => type === "sync" ? undefined : "EROFS";
    readOnly();
    const group = new Group();
    const fresh = await assertRejects(() => group.start("a", on(disk)), StorageUnusableError);
    assertEquals([fresh.code, fresh.directory], ["EROFS", "d"]);
    assertEquals(disk.names, []);

    disk.fault = () => undefined;
    const node = await group.start("a", on(disk));
    const acknowledged: string[] = [];
    assertEquals(await proposeUntilFailure(group, acknowledged, 25), undefined);
    readOnly();
    const error = await proposeUntilFailure(group, [], 1);
    assert(error instanceof ProposalError);
    assertEquals([error.outcome, error.reason], ["unknown", "halted"]);
    assert(node.failure instanceof StoragePoisonedError && node.failure.message.includes("EROFS"));
    await group.stop("a").catch(() => {}); // the lock file cannot be removed either

    const before = disk.files();
    await assertRejects(() => group.start("a", on(disk)), StorageUnusableError);
    assertEquals(disk.files(), before);
    disk.fault = () => undefined;
    await reopened(disk, acknowledged, "after EROFS");
  });
});

describe("a second process on one directory", needs("read", "write", "run", "sys", "env"), () => {
  /** Lists names and sizes, plus contents and times for files other than live segments. */
  async function listing(directory: string): Promise<unknown> {
    const names = (await readdir(directory, { recursive: true })).sort();
    return await Promise.all(names.map(async (name) => {
      const path = `${directory}/${name}`;
      const { mtimeMs, size } = await stat(path);
      if (name.startsWith("wal-")) return [name, size];
      return [name, size, mtimeMs, name.includes(".") ? await readFile(path, "latin1") : ""];
    }));
  }

  it("is rejected before it modifies any file, including partial snapshots", async () => {
    const directory = await mkdtemp(`${tmpdir()}/raft-`);
    const network = memoryNetwork();
    const open = (journal: Journal, address: string) =>
      RaftNode.open<number>({
        id: "a",
        clusterName: "test",
        address,
        transport: network.transport(address),
        log: new FileLogStore({
          directory,
          cluster: "test",
          nodeId: "a",
          segmentBytes: 4096,
          idleMs: 60_000,
        }),
        snapshots: new FileSnapshotStore({ directory: `${directory}/snap` }),
        stateMachine: journal,
        bootstrap: initialVoters(["a"]),
        heartbeatIntervalMs: 5,
        electionTimeoutMs: 20,
      });
    try {
      const first = await open(new Journal(), "a:1");
      for await (const { role } of first.watch()) if (role === "leader") break;
      await first.propose(line("x"));
      await first.snapshot();
      await first.barrier();
      // Simulate a snapshot that the first process is writing.
      await writeFile(`${directory}/snap/00000000000009-1.snap.tmp`, "half of it");
      const before = await listing(directory);
      await assertRejects(() => open(new Journal(), "a:2"), DirectoryLockedError);
      assertEquals(await listing(directory), before);
      await first.propose(line("y"));
      await first.close();
      const journal = new Journal();
      const second = await open(journal, "a:3");
      for await (const { role } of second.watch()) if (role === "leader") break;
      await second.readIndex();
      assertEquals(journal.lines, ["x", "y"]);
      assertEquals(
        (await readdir(`${directory}/snap`)).filter((name) => name.endsWith(".tmp")),
        [],
      );
      await second.close();
    } finally {
      await rm(directory, { recursive: true });
    }
  });
});
