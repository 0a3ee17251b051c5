// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { abc, Group, line, wrapped } from "./_harness_nodes.ts";
import { SimDisk } from "../../sim/disk/disk.ts";
import { Streams } from "../../kit/pure/prng.ts";
import type { SnapshotStore } from "../log_store.ts";
import { FileSnapshotStore } from "../snapshot/file_snapshot_store.ts";
import { filesOn } from "../wal/_harness_files.ts";

describe("RaftNode snapshots", () => {
  it("catch up a member that needs compacted entries", async () => {
    const group = new Group();
    await group.bootstrap(abc, { snapshotEntries: 20, trailingEntries: 0 });
    const leader = await group.leader();
    const offline = group.others(leader)[0]!.id;
    await group.time.value(leader.propose(line("0")));
    await group.stop(offline);
    const lines = Array.from({ length: 100 }, (_, i) => `${i}`);
    await group.time.value(
      Promise.all(lines.slice(1, 50).map((text) => leader.propose(line(text)))),
    );
    for (const text of lines.slice(50)) await group.time.value(leader.propose(line(text)));
    const configIndex = await group.time.value(leader.addLearner("d", "d:1"));
    const { index } = await group.time.value(leader.snapshot());
    await group.time.until("the log is compacted", () => leader.stats.log.firstIndex > configIndex);
    const node = await group.start(offline, { snapshotEntries: 1_000, trailingEntries: 0 });
    assertEquals(await group.time.value(node.readIndex()), index, "no entry follows the snapshot");
    await group.agree(lines, abc);
    assertEquals([node.stats.snapshots.received, node.status.snapshot?.index], [1, index]);
    await group.time.value(leader.propose(line("more")));
    await group.agree([...lines, "more"], abc);
    const local = await group.time.value(node.snapshot());
    assertEquals(
      [local.index, local.config.learners, local.configIndex],
      [index + 1, ["d"], configIndex],
    );
    await group.close();
  });

  it("catch up a new member while writes exceed trailingEntries", async () => {
    const group = new Group();
    const transportLimits = { maxSnapshotBytesPerSecond: 100_000 };
    await group.bootstrap(abc, { snapshotEntries: 30, trailingEntries: 5, transportLimits });
    const leader = await group.leader();
    await group.time.value(leader.propose(line("x".repeat(50_000)))); // takes half a second to send
    await group.time.value(leader.snapshot());
    let busy = true;
    const write = () => {
      if (!busy) return;
      void leader.propose(line("y"));
      group.time.setTimer(5, write);
    };
    write();
    await group.time.pass(500);
    const node = await group.start("d");
    await group.time.value(leader.addLearner("d", "d:1"));
    await group.time.until("it has caught up", () => {
      return node.status.appliedIndex > 1 &&
        node.status.appliedIndex > leader.status.commitIndex - 5;
    });
    assertEquals(node.stats.snapshots.received, 1);
    const { index } = leader.status.snapshot!;
    await group.time.until("the next snapshot", () => leader.status.snapshot!.index > index);
    busy = false;
    await group.close();
  });

  it("resume after the receiver restarts", async () => {
    const group = new Group();
    const bytes = 100_000;
    await group.bootstrap(["a"], {
      trailingEntries: 0,
      transportLimits: { maxSnapshotBytesPerSecond: bytes },
    });
    const leader = await group.leader();
    const text = "x".repeat(bytes);
    await group.time.value(leader.propose(line(text)));
    await group.time.value(leader.snapshot());
    const files = filesOn(new SimDisk(new Streams(1).named("disk")));
    const start = () =>
      group.start("b", {
        snapshots: new FileSnapshotStore({ directory: "snap", files, chunkBytes: 1_000 }),
      });
    const before = await start();
    await group.time.value(leader.addLearner("b", "b:1"));
    const received = (node: typeof before) => node.stats.transport.snapshotBytesReceived;
    await group.time.until(
      "most of the snapshot is received",
      () => received(before) > 0.7 * bytes,
    );
    await group.stop("b");
    const after = await start();
    await group.agree([text]);
    assert(received(after) < 0.4 * bytes, `${received(after)} bytes were sent again`);
    await group.close();
  });

  it("are retained until a newer snapshot's mark is durable", async () => {
    const group = new Group();
    const marks: number[] = [];
    const retained: number[] = [];
    const never = new Promise<void>(() => {});
    await group.bootstrap(["a"], {
      wrapLog: (log) =>
        wrapped(log, {
          persist: (effect) => {
            if (effect.snapshot !== undefined && marks.push(effect.snapshot.index) > 1) {
              return never;
            }
            return log.persist(effect);
          },
        }),
      wrapSnapshots: (snapshots) =>
        wrapped(snapshots, {
          retain: (_, marked) => Promise.resolve(void retained.push(marked)),
        }),
    });
    const node = await group.leader();
    for (const text of ["x", "y"]) {
      await group.time.value(node.propose(line(text)));
      await group.time.value(node.snapshot());
    }
    await group.time.until("both are marked", () => marks.length === 2);
    await group.time.pass(100);
    assertEquals(retained, [marks[0]]);
    await group.close();
  });

  it("are pruned to retainedSnapshots even without compaction", async () => {
    const group = new Group();
    await group.bootstrap(["a"]);
    const node = await group.leader();
    for (const text of ["x", "y", "z", "w"]) {
      await group.time.value(node.propose(line(text)));
      await group.time.value(node.snapshot());
    }
    const snapshotStore = group.members.get("a")!.snapshots;
    await group.time.pass(100);
    assertEquals((await snapshotStore.open()).length, 2);
    assertEquals(node.stats.log.firstIndex, 1);
    await group.close();
  });

  it("are pruned to retainedSnapshots when received from a leader", async () => {
    const group = new Group();
    await group.bootstrap(abc, { trailingEntries: 0 });
    const leader = await group.leader();
    const { id } = group.others(leader)[0]!;
    const lines = ["x", "y", "z", "w"];
    for (const text of lines) {
      group.isolate(id);
      await group.time.value(leader.propose(line(text)));
      await group.time.value(leader.snapshot());
      await group.time.until(
        "the log is compacted",
        () => leader.stats.log.firstIndex > leader.status.lastIndex,
      );
      group.heal(id);
      await group.agree(lines.slice(0, lines.indexOf(text) + 1));
    }
    assertEquals(group.node(id).stats.snapshots.received, 4);
    assertEquals((await group.members.get(id)!.snapshots.open()).length, 2);
    await group.close();
  });

  it("can be taken after a restart", async () => {
    const group = new Group();
    await group.bootstrap(["a"]);
    const lines = ["x", "y", "z"];
    for (const text of lines) {
      const node = await group.leader();
      const { index } = await group.time.value(node.propose(line(text)));
      const meta = await group.time.value(node.snapshot());
      assertEquals([meta.index, meta.configIndex, node.stats.snapshots.taken], [index, 1, 1]);
      await group.stop("a");
      await group.start("a");
    }
    await group.leader();
    await group.agree(lines);
    await group.close();
  });

  it("suffice to serve reads after a restart", async () => {
    const group = new Group();
    await group.bootstrap(abc);
    const leader = await group.leader();
    await group.time.value(leader.propose(line("x")));
    await group.agree(["x"]);
    const { id } = group.others(leader)[0]!;
    await group.time.value(group.node(id).readIndex());
    const { index } = await group.time.value(group.node(id).snapshot());
    await group.stop(id);
    const again = await group.start(id);
    assertEquals(again.status.appliedIndex, index);
    assertEquals(await group.time.value(again.readIndex({ timeoutMs: 1_000 })), index);
    assertEquals(group.members.get(id)!.journal.lines, ["x"]);
    await group.close();
  });

  it("contain the applied configuration, not an uncommitted one", async () => {
    const group = new Group();
    await group.bootstrap(abc);
    const leader = await group.leader();
    await group.time.value(leader.propose(line("x")));
    for (const { id } of group.others(leader)) group.isolate(id);
    leader.addLearner("d", "d:1").catch(() => {});
    assertEquals(leader.status.config.learners, ["d"]);
    const meta = await group.time.value(leader.snapshot());
    assertEquals([meta.config.learners, meta.configIndex], [[], 1]);
    await group.close();
  });

  it("are retried with backoff and throttled logging when the receiver fails", async () => {
    const group = new Group();
    const quiet = { debug: () => {}, info: () => {}, error: () => {} };
    const warned: string[] = [];
    const logger = { ...quiet, warn: (message: string) => warned.push(message) };
    await group.bootstrap(abc, { trailingEntries: 0, logger });
    const leader = await group.leader();
    const { id } = group.others(leader)[0]!;
    await group.stop(id);
    await group.time.value(leader.propose(line("x")));
    await group.time.value(leader.snapshot());
    let hasSpace = false;
    await group.start(id, {
      wrapSnapshots: (snapshots) =>
        wrapped(snapshots, {
          receive: (...args) =>
            hasSpace ? snapshots.receive(...args) : Promise.reject(new Error("ENOSPC")),
        }),
    });
    await group.time.pass(9_000);
    assertEquals(leader.stats.snapshots.failed, 7, "the backoff doubles");
    const warnings = warned.filter((message) => message !== "a member cannot be reached");
    assertEquals(warnings, [`could not send a snapshot to ${id}`]);
    hasSpace = true;
    await group.agree(["x"]);
    await group.close();
  });

  it("that cannot be stored do not halt the node", async () => {
    const group = new Group();
    const wrapSnapshots = (store: SnapshotStore): SnapshotStore =>
      new Proxy(store, {
        get(target, name) {
          if (name === "create") return () => Promise.reject(new Error("ENOSPC"));
          const value: unknown = Reflect.get(target, name, target);
          return typeof value === "function" ? value.bind(target) : value;
        },
      });
    await group.bootstrap(["a"], { wrapSnapshots });
    const node = await group.leader();
    await group.time.value(node.propose(line("x")));
    const { error } = await group.time.settled(node.snapshot());
    assertEquals((error as Error).message, "ENOSPC");
    await group.time.value(node.propose(line("y")));
    assertEquals(node.stats.snapshots.failed, 1);
    await group.close();
  });
});
