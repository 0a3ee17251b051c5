// @ts-nocheck: test code
// deno-lint-ignore-file require-await -- the file system converts exceptions to rejections
import { assert, assertEquals, assertMatch } from "@std/assert";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { afterEach, beforeEach, describe, it } from "node:test";
import { needs } from "../../tests/_needs.ts";
import { CHUNK_HEADER_BYTES, FOOTER_BYTES } from "../snapshot/core/format.ts";
import { FileSnapshotStore } from "../snapshot/file_snapshot_store.ts";
import { Group, line } from "./_harness_nodes.ts";

const CHUNK_BYTES = 1_000;
const WARNING = "could not read the latest snapshot, and takes a new one";
const LARGE = Array.from({ length: 1_500 }, (_, i) => i).join();

/** Real files, without the thread pool, which virtual time would not wait for. */
const files = {
  makeDirectory: async (path) => void fs.mkdirSync(path, { recursive: true }),
  list: async (path) => fs.readdirSync(path),
  rename: async (from, to) => fs.renameSync(from, to),
  remove: async (path) => fs.rmSync(path, { force: true }),
  syncDirectory: async () => {},
  async open(path, mode) {
    let fd = fs.openSync(path, { read: "r", write: "r+", create: "w+" }[mode]);
    return {
      sizeBytes: async () => fs.fstatSync(fd).size,
      read: async (bytes, at) => fs.readSync(fd, bytes, 0, bytes.length, at),
      write: async (bytes, at) => void fs.writeSync(fd, bytes, 0, bytes.length, at),
      sync: async () => {},
      close: async () => void (fd &&= fs.closeSync(fd)),
    };
  },
};

const edit = (change) => (path) => {
  const bytes = fs.readFileSync(path);
  change(bytes);
  fs.writeFileSync(path, bytes);
};
const flip = (at) => edit((bytes) => bytes[at < 0 ? bytes.length + at : at] ^= 1);

const DAMAGE = {
  "a flipped bit in the magic": [flip(0), /no snapshot header/],
  "a flipped bit in the metadata": [flip(30), /header is corrupt/],
  "a flipped bit in the first chunk": [flip(800), /chunk at byte 0 /],
  "a flipped bit in the last chunk": [flip(-FOOTER_BYTES - 1), /chunk at byte 6000 /],
  "a flipped bit in the footer": [flip(-1), /footer is corrupt/],
  "a chunk in the wrong place": [
    edit((bytes) => {
      const [first, stride] = [20 + bytes.readUInt32LE(8), CHUNK_HEADER_BYTES + CHUNK_BYTES];
      bytes.copy(bytes, first + stride, first + 2 * stride, first + 3 * stride);
    }),
    /SHA-256 differs/,
  ],
  "the content of an older one": [(path, older) => fs.copyFileSync(older, path), /does not match/],
  "a lost end": [(path) => fs.truncateSync(path, 3_000), /footer is corrupt/],
  "no bytes": [(path) => fs.truncateSync(path, 0), /no snapshot header/],
  "no file": [(path) => fs.rmSync(path), /ENOENT/],
  "no directory": [
    (path) => fs.rmSync(path.replace(/\/[^/]+$/, ""), { recursive: true }),
    /ENOENT/,
  ],
};

describe("A leader whose snapshot", needs("read", "write"), () => {
  let root, group, warnings;
  /** Each member's replacements for operations of its file system. */
  let faults;
  beforeEach(() => {
    root = fs.mkdtempSync(`${tmpdir()}/damaged-snapshot-`);
    [group, warnings, faults] = [new Group(), [], {}];
  });
  afterEach(async () => {
    await group.close();
    fs.rmSync(root, { recursive: true });
  });

  function start(id, options = {}) {
    const warn = (message, { error }) => {
      if (message !== "a member cannot be reached") warnings.push([message, `${error}`]);
    };
    faults[id] = { ...files };
    const directory = `${root}/${id}`;
    return group.start(id, {
      snapshots: new FileSnapshotStore({ directory, files: faults[id], chunkBytes: CHUNK_BYTES }),
      trailingEntries: 0,
      logger: { debug() {}, info() {}, warn, error: warn },
      ...options,
    });
  }

  /** Leaves the leader "a" with two snapshots, of which a new member needs the second. */
  async function compacted() {
    const leader = await start("a", { bootstrap: [{ id: "a", address: "a:1" }] });
    await group.leader();
    for (const id of ["b", "c"]) await group.time.value(leader.addLearner(id, `${id}:1`));
    for (const text of ["first", LARGE]) {
      await group.time.value(leader.propose(line(text)));
      await group.time.value(leader.snapshot());
    }
    const [older, path] = fs.readdirSync(`${root}/a`).sort().map((name) => `${root}/a/${name}`);
    return { leader, older, path };
  }

  for (const [name, [damage, cause]] of Object.entries(DAMAGE)) {
    for (const later of [[], ["later"]]) {
      const index = later.length === 0 ? "the same" : "a later";
      it(`has ${name} takes one at ${index} index, and warns once`, async () => {
        const { leader, older, path } = await compacted();
        const before = leader.status.snapshot.index;
        for (const text of later) await group.time.value(leader.propose(line(text)));
        damage(path, older);
        await Promise.all([start("b"), start("c")]);
        await group.agree(["first", LARGE, ...later]);
        assertEquals(leader.stats.snapshots.taken, 3);
        assertEquals(leader.status.snapshot.index, before + later.length);
        const own = warnings.filter(([message]) => message === WARNING);
        assertEquals(own.length, 1);
        assertMatch(own[0][1], cause);
        await group.stop("a");
        await start("a");
        await group.agree(["first", LARGE, ...later]);
      });
    }
  }

  it("is damaged while it takes the next one waits for that", async () => {
    const { leader, path } = await compacted();
    await group.time.value(leader.propose(line("later")));
    const blocked = Promise.withResolvers();
    faults.a.rename = (...args) => blocked.promise.then(() => files.rename(...args));
    const taking = leader.snapshot();
    flip(800)(path);
    await start("b");
    await group.time.pass(2_000);
    assertEquals(leader.stats.snapshots.failed, 1, "the damaged file is read once");
    blocked.resolve();
    await group.time.value(taking);
    await group.agree(["first", LARGE, "later"]);
    assertEquals(leader.stats.snapshots.taken, 3);
  });

  it("is damaged each time backs off, and recovers with its disk", async () => {
    const { leader, path } = await compacted();
    faults.a.rename = (from, to) => (flip(800)(from), files.rename(from, to));
    flip(800)(path);
    await start("b");
    await group.time.pass(9_000);
    assertEquals(leader.stats.snapshots.taken, 2 + 7);
    assertEquals(warnings.filter(([message]) => message === WARNING).length, 1);
    faults.a.rename = files.rename;
    await group.agree(["first", LARGE]);
  });

  it("cannot be replaced on a full disk keeps the file, and tries again", async () => {
    const { path } = await compacted();
    faults.a.rename = () => Promise.reject(Object.assign(new Error("full"), { code: "ENOSPC" }));
    flip(800)(path);
    await start("b");
    await group.time.pass(2_000);
    assert(warnings.some(([message]) => message === "could not take a snapshot"));
    assert(fs.existsSync(path));
    faults.a.rename = files.rename;
    await group.agree(["first", LARGE]);
  });
});
