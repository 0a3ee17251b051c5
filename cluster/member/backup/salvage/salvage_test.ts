// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { afterEach, beforeEach, describe, it } from "node:test";
import { STATE } from "../../../coordination/codec.ts";
import { NO_STATE } from "../../../coordination/core/state.ts";
import { versionAt } from "../../../coordination/core/versions.ts";
import { groupOf } from "../../../store/core/keys.ts";
import { packChange } from "../../../store/core/replica/records.ts";
import { encodeTimeline } from "../../../store/core/replication/timelines.ts";
import { bodyIn, headerIn } from "../../../store/wal/_harness_formats.ts";
import { encodeBatch } from "../../../store/wal/batches.ts";
import { writeTails } from "../../../store/wal/tails.ts";
import { nodeFileSystem } from "../../../../kit/files/node_file_system.ts";
import { needs } from "../../../../tests/_needs.ts";
import { readBackup } from "../format.ts";
import { SERVICES } from "../../../service_table.ts";
import { backupOf, salvage } from "./salvage.ts";
import { findSource, omittedSources } from "./sources.ts";

const CLUSTER = ["cluster", "shop-1"];
const make = (partition, since = 1) => ["make", partition, "a~1#1", since, true, 0];
const change = (position, epoch, write) => ["change", [position, epoch, 0, [write], null]];
/** A change of partition 0 that is not known to be committed. */
const set = (position, key, value, epoch = 5) => [0, change(position, epoch, [`s\0${key}`, value])];
/** The records with which a snapshot begins a replica. */
const head = (partition, position) => [
  ["make", partition, "a~1#1", 1, false, 0],
  [partition, ["begin", { position, reign: 5 }, 0, [0, 0]]],
  [partition, ["whole"]],
];
const entry = (partition, key, value) => [partition, ["entries", [[`s\0${key}`, value, 1]], []]];

describe("salvage()", needs("read", "write"), () => {
  let root;
  beforeEach(() => void (root = fs.realpathSync(fs.mkdtempSync(`${tmpdir()}/salvage-`))));
  afterEach(() => fs.rmSync(root, { recursive: true }));

  function put(path, bytes) {
    fs.mkdirSync(dirname(join(root, path)), { recursive: true });
    fs.writeFileSync(join(root, path), bytes);
  }

  /** Writes one batch for each record, and flips a bit in that of `damaged`. Returns the size. */
  function write(path, records, { damaged, logBytes = 0, format = 2 } = {}) {
    const bodies = records.map((record) => bodyIn(format, [record]));
    if (path.includes("snapshot-")) bodies.push(headerIn(format, 0));
    let bytes = encodeBatch(headerIn(format, logBytes), 0);
    for (const [i, body] of bodies.entries()) {
      bytes = Buffer.concat([bytes, encodeBatch(body, bytes.length)]);
      if (damaged !== undefined && records[i] === damaged) bytes[bytes.length - 1] ^= 1;
    }
    put(path, bytes);
    return bytes.length;
  }

  function saveState(path, fields) {
    const partitions = [{ version: 1, inSync: [], lagging: [] }];
    const state = { ...NO_STATE, cluster: "shop-1.2-x", version: 9, partitions, ...fields };
    put(path, JSON.stringify(STATE.encode(state)));
  }

  const sourcesAt = (paths) => Promise.all(paths.map((path) => findSource(join(root, path))));

  async function run(paths, { partial = false, wallMs = 0 } = {}) {
    const salvaged = await salvage(await sourcesAt(paths), SERVICES, partial);
    const chunks = backupOf(salvaged, SERVICES, wallMs, () => {});
    const frames = await Array.fromAsync(readBackup(async () => (await chunks.next()).value));
    const all = (wanted) => frames.flatMap(({ type, content }) => type === wanted ? [content] : []);
    const values = Object.fromEntries(all("entries").flat().map(([k, v]) => [k.slice(2), v]));
    return { ...salvaged, values, settings: all("setting"), token: all("token")[0] };
  }

  async function assertBothOrders(values, options) {
    assertEquals((await run(["a", "b"], options)).values, values);
    assertEquals((await run(["b", "a"], options)).values, values);
  }

  it("joins the writes of tails, and keeps them apart from whole replicas", async () => {
    const tail = (folder, epoch, values) => {
      const directory = join(root, folder);
      const changes = Object.entries(values).map(([key, text], i) => (
        { position: 7 + i, epoch, timeMs: 0, writes: [[`s\0${key}`, text]] }
      ));
      fs.mkdirSync(directory, { recursive: true });
      const tails = [{ partition: 0, storedSince: 1, changes }];
      return writeTails({ files: nodeFileSystem, directory }, "shop-1", tails);
    };
    await tail("a", 5, { x: "1", y: "1" });
    await tail("b", 6, { y: "2", z: "2" });
    await assertBothOrders({ x: "1", y: "2", z: "2" });
    await tail("d", 7, { x: null, w: null });
    for (const paths of [["a", "d"], ["d", "a"]]) {
      const { values, deleted } = await run(paths);
      assertEquals(
        [values, deleted.map(({ store, key }) => store + key).sort()],
        [{ y: "1" }, [
          "sw",
          "sx",
        ]],
      );
    }
    write("c/data/log-1", [CLUSTER, make(0), set(1, "w", "1")]);
    for (const paths of [["a", "c"], ["c", "a"]]) {
      await assertRejects(() => run(paths), Error, `${join(root, "a")} has only writes that`);
    }
    await tail("c/aside/tail-1", 5, { x: "1" });
    assertEquals(await omittedSources(await sourcesAt(["c"])), [join(root, "c/aside/tail-1")]);
  });

  it("gives the items of tails a header, and lists the deletions in lists and sets", async () => {
    const set = "\x01set:s\0", list = "\x01list:l\0";
    const tails = {
      a: [[`${set}i7 1 kx`, "1"], [`${set}i7 1 ky`, "2"], [`${list}kgone`, "[1]"]],
      b: [[`${set}i7 1 kx`, null], [`${list}kgone`, null], [`${list}i3 1 kzz`, "5"]],
    };
    for (const [epoch, [folder, writes]] of Object.entries(tails).entries()) {
      const directory = join(root, folder);
      const changes = [{ position: 7, epoch, timeMs: 0, writes, request: ["c", epoch, 0] }];
      fs.mkdirSync(directory);
      await writeTails({ files: nodeFileSystem, directory }, "shop-1", [
        { partition: 0, storedSince: 1, changes },
      ]);
    }
    const group = groupOf("collections").slice(2);
    await assertBothOrders({
      [`${group}${set}kk`]: '{"body":1}',
      [`${group}${set}i1 1 ky`]: "2",
      [`${group}${list}kk`]: '{"body":1}',
      [`${group}${list}i1 1 k0`]: "5",
    });
    assertEquals((await run(["b", "a"])).deleted, [
      { store: "s", collection: "sets", key: "k", item: "x" },
      { store: "l", collection: "lists", key: "gone" },
    ]);
  });

  for (const format of [1, 2]) {
    it(`takes the longest log with its uncommitted tail, in format ${format}`, async () => {
      const shared = [CLUSTER, make(0), set(1, "k", "old")];
      write("a/data/log-1", [...shared, [0, ["done", 1]]], { format });
      write("b/data/log-1", [...shared, set(2, "k", "new")], { format });
      await assertBothOrders({ k: "new" });
    });
  }

  it("prefers a later epoch to a longer log", async () => {
    write("a/log-1", [CLUSTER, make(0), set(1, "k", "old"), set(2, "deposed", "x")]);
    write("b/log-1", [CLUSTER, make(0), set(1, "k", "new", 6)]);
    await assertBothOrders({ k: "new" });
  });

  it("reports a history that has parted from the newest, but none that only lags", async () => {
    const shared = [CLUSTER, make(0), set(1, "k", "old")];
    const timeline = { id: "B", parent: "", fork: { position: 1, epoch: 5 }, version: 0 };
    const fork = [0, [
      "change",
      packChange({
        position: 2,
        epoch: 6,
        timeMs: 0,
        writes: [],
        result: encodeTimeline(timeline),
      }),
    ]];
    write("lagging/log-1", shared);
    write("intact/log-1", [...shared, set(2, "k", "paid")]);
    write("restored/log-1", [...shared, fork, set(3, "other", "x", 6)]);
    const { diverged } = await run(["lagging", "intact", "restored"]);
    assertEquals(diverged.map(({ source }) => basename(source.directory)), ["intact"]);
    assertEquals((await run(["lagging", "intact"])).diverged, []);
  });

  it("ignores a replica whose snapshot transfer has not ended", async () => {
    write("a/log-1", [CLUSTER, make(0), set(1, "k", "whole")]);
    write("b/log-1", [CLUSTER, ...head(0, 9).slice(0, -1), entry(0, "part", "x")]);
    await assertBothOrders({ k: "whole" });
    await assertRejects(() => run(["b"]), Error, "no folder has a complete replica");
  });

  it("reports entries from before a partition started empty", async () => {
    write("a/aside/data-1/log-1", [CLUSTER, make(0), set(1, "k", "old")]);
    write("a/data/log-1", [CLUSTER, make(0, 7)]);
    const { values, earlier } = await run(["a/aside/data-1", "a"]);
    assertEquals(
      [values, earlier.map(({ source }) => basename(source.directory))],
      [{}, [
        "data-1",
      ]],
    );
    assertEquals((await run(["a/aside/data-1"])).values, { k: "old" });
  });

  it("refuses folders of different clusters", async () => {
    write("a/log-1", [CLUSTER, make(0)]);
    write("b/log-1", [["cluster", "other"], make(1)]);
    await assertRejects(() => run(["a", "b"]), Error, "are of different clusters");
  });

  it("reads a former cluster's files up to the record that drops them", async () => {
    write("a/data/former-shop1-snapshot-2", [CLUSTER, ...head(0, 1), entry(0, "k", "old")]);
    write("a/data/former-shop1-log-2", [set(2, "l", "old"), ["cluster", "other"], make(0)]);
    assertEquals((await run(["a"])).values, { k: "old", l: "old" });
    write("a/data/snapshot-3", [["cluster", "other"]]);
    write("a/data/log-3", [make(0), set(1, "k", "new")]);
    assertEquals((await run(["a/data/former-shop1-log-2"])).values, { k: "old", l: "old" });
    assertEquals((await run(["a"])).values, { k: "new" });
    write("a/aside/data-1/log-1", [CLUSTER]);
    assertEquals(await omittedSources(await sourcesAt(["a"])), [
      join(root, "a/aside/data-1"),
      join(root, "a/data/former-shop1-*"),
    ]);
  });

  it("leaves obsolete files, temporary files and a torn write in place", async () => {
    const torn = set(2, "k", "torn");
    write("a/log-1", [CLUSTER]);
    write("a/snapshot-2", [CLUSTER, ...head(0, 1), entry(0, "k", "v")]);
    write("a/log-2", [torn], { damaged: torn });
    put("a/snapshot-3.tmp", "unfinished");
    const paths = fs.readdirSync(`${root}/a`).map((name) => `${root}/a/${name}`);
    for (const path of paths) fs.utimesSync(path, 1_000, 1_000);
    assertEquals((await run(["a"])).values, { k: "v" });
    assertEquals(paths.map((path) => fs.statSync(path).mtimeMs), paths.map(() => 1_000_000));
  });

  const early = [CLUSTER, make(0), set(1, "k", "before")];
  const lost = set(2, "k", "lost");
  const after = set(3, "k", "after");
  const DAMAGE = {
    "log-1 is damaged at byte": () => write("a/log-1", [...early, lost, after], { damaged: lost }),
    "log-1 ends too early": () => {
      const logBytes = write("a/log-1", early) + 1;
      write("a/log-2", [set(2, "k", "after")], { logBytes });
    },
    "log-2 is missing": () => (write("a/log-1", early), write("a/log-3", [after])),
    "log-2 is damaged at its beginning": () => (write("a/log-1", early), put("a/log-2", "")),
    "log-1 has a record that contradicts": () => write("a/log-1", [...early, after]),
  };
  for (const [problem, prepare] of Object.entries(DAMAGE)) {
    it(`fails if ${problem}, or uses what precedes it`, async () => {
      prepare();
      await assertRejects(() => run(["a"]), Error, `${join(root, "a")}/${problem}`);
      const { values, damages } = await run(["a"], { partial: true });
      assertEquals([values, damages.length], [{ k: "before" }, 1]);
    });
  }

  it("uses the replica in which a snapshot is damaged only if there is no other", async () => {
    const damaged = entry(0, "second", "new");
    const records = [
      ...head(1, 9),
      entry(1, "whole", "x"),
      ...head(0, 9),
      entry(0, "first", "new"),
    ];
    write("a/snapshot-2", [CLUSTER, ...records, damaged], { damaged });
    write("a/log-2", []);
    write("b/log-1", [CLUSTER, make(0), set(1, "first", "old"), set(2, "second", "old")]);
    await assertBothOrders({ whole: "x", first: "old", second: "old" }, { partial: true });
    const { values, replicas } = await run(["a"], { partial: true });
    assertEquals(values, { whole: "x", first: "new" });
    assertEquals(replicas.map(({ isFragment }) => isFragment), [true, false]);
  });

  it("refuses a later format, also if damage is allowed", async () => {
    write("a/log-1", early, { format: 99 });
    const error = await assertRejects(() => run(["a"], { partial: true }));
    assertMatch(error.message, /log-1 .* of a later version/);
  });

  it("takes settings from the newest usable state of the same cluster", async () => {
    const settings = (text) => [{ name: "limit", text, version: 1 }];
    const folders = ["a", "b/aside/data-1", "c/data", "d", "e"];
    for (const folder of folders) write(`${folder}/log-1`, early);
    saveState("a/state.json", { version: 8, settings: settings("older") });
    saveState("b/state.json", { settings: settings("newest") });
    saveState("c/state.json", { version: 10, cluster: "other", settings: settings("foreign") });
    saveState("d/state.json", { version: 11, stores: [{ name: "s", evict: "damaged" }] });
    put("e/state.json", '{"cluster": "sho');
    assertEquals((await run(folders)).settings, [["limit", "newest"]]);
    const { saved, values } = await run(folders.slice(2));
    assertEquals([saved, values], [undefined, { k: "before" }]);
  });

  it("continues tokens above counters, epochs, the state's version and the time", async () => {
    const high = 2 ** 50;
    const counter = [0, change(2, 5, [`${groupOf("jobs")}locks`, `${high}`])];
    write("counter/log-1", [...early, counter]);
    write("epoch/log-1", [...early, [0, ["reign", high]]]);
    for (const folder of ["state", "time"]) write(`${folder}/log-1`, early);
    saveState("state/state.json", { version: high });
    for (const folder of ["counter", "epoch", "state"]) {
      assert((await run([folder])).token > high, folder);
    }
    const wallMs = Date.UTC(2030, 0, 1);
    assert((await run(["time"], { wallMs })).token > versionAt(wallMs));
  });
});
