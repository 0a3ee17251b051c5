// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { Queue } from "bullmq";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { after, before, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { bullmqBackend } from "../adapters/bullmq.ts";
import { Cluster, raft } from "../cluster/mod.ts";
import {
  assertCollections,
  writeCollections,
} from "../cluster/services/collections/api/_harness.ts";
import { lists } from "../cluster/services/collections/mod.ts";
import { queue } from "../cluster/services/messaging.ts";
import { exclusive, objects, once } from "../cluster/services/objects/mod.ts";
import { runtimeOf } from "../cluster/store/wal/_harness.ts";
import { writeTails } from "../cluster/store/wal/tails.ts";
import { nodeFileSystem } from "../kit/files/node_file_system.ts";
import { freePorts } from "../tests/_free_ports.ts";
import { needs } from "../tests/_needs.ts";
import { eventually, Program } from "../tests/support/program.ts";
import { exits } from "./_harness.ts";

const SLOW = { timeout: 110_000 };
const NAMES = ["a", "b", "c"];
const KEYS = Array.from({ length: 200 }, (_, i) => `order ${i}`);
/** Its frame is compressed in several steps. */
const LARGE = "größe".repeat(500_000);
/** A store's largest value, which has 24 MiB as UTF-8. */
const LARGEST = "猫".repeat(8 * 1024 * 1024);

const carts = (cluster) =>
  objects(cluster, "cart", ({ storage }) => ({
    add: (item) => storage.set("item", item),
    item: () => storage.get("item"),
  }));
const report = (cluster) => once(cluster, "report", "* * * * * *", () => {});
const tokenOf = (cluster) => exclusive(cluster, "lock", ({ token }) => token);

async function withBullQueue(cluster, use) {
  const bull = new Queue("bull", { connection: {} }, bullmqBackend(cluster));
  try {
    return await use(bull);
  } finally {
    await bull.close();
  }
}

describe("salvage", needs("posix", "net", "read", "write", "run", "env", "sys"), () => {
  let cwd;
  /** What the lost cluster had. */
  const had = {};
  const run = (code, ...args) => exits(code, args, { cwd });
  const json = async (...args) => JSON.parse((await run(0, "salvage", ...args, "--json")).out);
  const filesIn = (folder) =>
    fs.readdirSync(`${cwd}/${folder}`, { recursive: true }).sort().map((name) => {
      const { size, mtimeMs } = fs.statSync(`${cwd}/${folder}/${name}`);
      return [name, size, mtimeMs];
    });

  async function restored(file) {
    const options = { listen: "127.0.0.1:0", partitions: 5, secret: "s", logger: false };
    const fresh = await Cluster.join(options);
    const place = { cwd, env: { CLUSTER_SECRET: "s", CLUSTER_URL: fresh.self.addr } };
    await exits(0, ["restore", file], place).catch(async (error) => {
      await fresh.close();
      throw error;
    });
    return fresh;
  }

  async function fill(members) {
    const [a] = members;
    await eventually(
      "each partition has two replicas, and each member its share",
      () =>
        members.every(({ health }) => health.ready && health.status === "healthy") &&
        NAMES.every((name) =>
          a.partitions.filter(({ replicas }) => replicas.some((one) => (one.name ?? one) === name))
            .length === 4
        ),
    );
    await runtimeOf(a).propose({ type: "advance", past: 2 ** 50 });
    await Promise.all(KEYS.map((key) => a.store("orders").set(key, { key })));
    await a.store("orders").delete(KEYS[0]);
    await a.store("cache", { evict: "lru" }).set("k", 1, { ttlMs: 3_600_000 });
    had.expiring = await a.store("cache").entry("k");
    await a.store("pages").set("largest", LARGEST);
    await lists(a, "pages").push("all", [LARGEST]);
    await writeCollections(a);
    await members.map(carts)[0].get("ada").add("tea");
    await queue(a, "mail", { keepResultMs: 3_000 }).add("hello");
    await withBullQueue(a, (bull) => bull.add("send", LARGE, { jobId: "one" }));
    const job = report(a);
    await eventually("the job has run", async () => (had.runs = (await job.stats()).done) > 0);
    had.token = await tokenOf(a);
    await a.setting("limit").set(7n);
    had.state = runtimeOf(a).state;
    await eventually(
      "every state.json has the setting",
      () => NAMES.every((name) => fs.readFileSync(`${cwd}/${name}/state.json`).includes('"limit"')),
    );
  }

  before(async () => {
    cwd = fs.realpathSync(fs.mkdtempSync(`${tmpdir()}/cli-salvage-`));
    const seeds = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
    const members = await Promise.all(NAMES.map((name, i) => {
      const options = { name, seeds, listen: seeds[i], partitions: 6, replicas: 2, logger: false };
      return Cluster.join({ ...options, coordination: raft({ dir: `${cwd}/${name}` }) });
    }));
    try {
      await fill(members);
      // As after a power failure, with uncommitted tails. A temporary file may vanish meanwhile.
      await eventually("the directories are copied", () => {
        const filter = (path) => !fs.lstatSync(path).isSocket();
        for (const name of NAMES) {
          fs.cpSync(`${cwd}/${name}`, `${cwd}/lost/${name}`, { recursive: true, filter });
        }
        return true;
      });
    } finally {
      await Promise.all(members.map((member) => member.close()));
    }
  }, SLOW);
  after(() => fs.rmSync(cwd, { recursive: true }));

  it("brings back every kind of data, and changes no file", SLOW, async () => {
    fs.cpSync(`${cwd}/lost/c/data`, `${cwd}/lost/c/aside/data-1`, { recursive: true });
    fs.writeFileSync(`${cwd}/lost/c/aside/data-1/why.txt`, "a test\n");
    fs.writeFileSync(`${cwd}/lost/a/member.json`, "damaged");
    const files = filesIn("lost");
    const { out } = await run(0, "salvage", "all", "lost/a", "lost/b/data", "lost/c/aside/data-1");
    assertMatch(out, /^Saved all: [3-6]\d\d entries/);
    assertStringIncludes(out, "Found every partition (6).");
    assertMatch(out, /Settings and policies are from .*state\.json/);
    assertEquals(filesIn("lost"), files);

    await using fresh = await restored("all");
    assertEquals(
      new Map(await Array.fromAsync(fresh.store("orders").list())),
      new Map(KEYS.slice(1).map((key) => [key, { key }])),
    );
    assertEquals(await fresh.store("cache").entry("k"), had.expiring);
    assert(await fresh.store("pages").get("largest") === LARGEST);
    assert((await lists(fresh, "pages").shift("all", 1))[0] === LARGEST);
    await assertCollections(fresh);
    assertEquals(await carts(fresh).get("ada").item(), "tea");
    const policiesOf = ({ stores, queues }) =>
      [...stores, ...queues].map((one) => ({ ...one, declaredVersion: one.declaredVersion > 0 }));
    assertEquals(policiesOf(runtimeOf(fresh).state), policiesOf(had.state));
    const { stores, queues } = runtimeOf(fresh).state;
    assertEquals([stores.length, queues.length, fresh.setting("limit").value], [1, 1, 7n]);
    const task = Promise.withResolvers();
    const worker = queue(fresh, "mail", { keepResultMs: 3_000 }).work(({ data }) =>
      task.resolve(data)
    );
    assertEquals(await task.promise, "hello");
    await worker.close();
    assert((await withBullQueue(fresh, (bull) => bull.getJob("one"))).data === LARGE);
    assert((await report(fresh).stats()).done >= had.runs);
    assert(await tokenOf(fresh) > Math.max(had.token, had.state.version));
  });

  it("names the partitions that no folder had, and a missing state", SLOW, async () => {
    const { used: [{ partitions }], missing, missingWithData } = await json("one", "lost/a");
    assertEquals([[...partitions, ...missing].sort(), missing.length], [[0, 1, 2, 3, 4, 5], 2]);
    assertEquals(missingWithData, missing);
    assertMatch(
      (await run(0, "salvage", "one", "lost/a")).out,
      /No folder had partitions \d.*held/,
    );
    fs.cpSync(`${cwd}/lost/a/data`, `${cwd}/moved`, { recursive: true });
    const { out } = await run(0, "salvage", "moved.backup", "moved");
    assertStringIncludes(out, "The number of partitions is unknown.");
    assertStringIncludes(out, "The backup has no settings and no policies");
    await using fresh = await restored("moved.backup");
    const { length } = await Array.fromAsync(fresh.store("orders").list());
    assert(length > 100 && length < 180, `${length} orders`);
    assert(await tokenOf(fresh) > Math.max(had.token, had.state.version));
  });

  it("does not judge files that were set aside by their member's state", SLOW, async () => {
    fs.cpSync(`${cwd}/lost/b`, `${cwd}/continued`, { recursive: true });
    fs.cpSync(`${cwd}/lost/a/data`, `${cwd}/continued/aside/data-2`, { recursive: true });
    const { missing, missingWithData } = await json("aside", "continued/aside/data-2");
    assertEquals([missing.length, missingWithData], [2, null]);
    const { out } = await run(0, "salvage", "aside", "continued/aside/data-2");
    assertMatch(out, /No folder had partitions [\d, -]+\. If other .* but not their directories/);
    assertStringIncludes(out, "may have changed since the files were set aside");
    assert(!out.includes("held data"), out);
  });

  it("names a damaged file and writes nothing, unless it may use a part", SLOW, async () => {
    fs.cpSync(`${cwd}/lost/a/data`, `${cwd}/bad`, { recursive: true });
    const name = fs.readdirSync(`${cwd}/bad`).filter((one) => one.startsWith("log-")).sort().at(-1);
    const bytes = fs.readFileSync(`${cwd}/bad/${name}`);
    bytes[bytes.lastIndexOf("order 1")] ^= 1;
    fs.writeFileSync(`${cwd}/bad/${name}`, bytes);
    const args = ["salvage", "partial", "bad", "lost/b", "lost/c"];
    assertStringIncludes((await run(1, ...args)).err, `bad/${name} is damaged at byte`);
    assertEquals(fs.readdirSync(cwd).filter((one) => one.startsWith("partial")), []);
    assertMatch((await run(0, ...args, "--partial")).out, /bad\/log-.*only what precedes/);
    await using fresh = await restored("partial");
    assertEquals((await Array.fromAsync(fresh.store("orders").list())).length, KEYS.length - 1);
  });

  it("names what tails have deleted from stores, lists and sets", SLOW, async () => {
    const keys = ["s\0k", "\x01set:a\0kk", "\x01set:b\0i1 1 kx", "\x01list:c\0i1 1 k0"];
    const writes = keys.map((key) => [key, null]), directory = `${cwd}/tail-1`;
    const changes = [{ position: 7, epoch: 1, timeMs: 0, writes, request: ["c", 1, 1] }];
    fs.mkdirSync(directory);
    await writeTails({ files: nodeFileSystem, directory }, "shop", [
      { partition: 0, storedSince: 1, changes },
    ]);
    assertStringIncludes(
      (await run(0, "salvage", "tail.backup", directory)).out,
      [
        'They deleted the key "k" of the store "s".',
        'They deleted the key "k" of the sets "a".',
        'They removed "x" from the key "k" of the sets "b".',
        'They removed the oldest items of the key "k" of the lists "c".',
      ].join("\n"),
    );
  });

  it("reads the state in member.json, and refuses to mix clusters", SLOW, async () => {
    const archive = new URL(
      "../tests/released/testdata/0.7.0/coordination.tar.gz",
      import.meta.url,
    );
    await new Program(["tar", "-xzf", fileURLToPath(archive)], { cwd }).ended;
    const { state, partitions, missing } = await json("postgres", "member");
    assertEquals([state, partitions, missing], [`${cwd}/member/member.json`, 64, []]);
    const { err } = await run(1, "salvage", "mixed", "member", "lost/a");
    assertStringIncludes(err, "are of different clusters");
  });

  it("refuses wrong arguments, and a FILE among a member's files", SLOW, async () => {
    fs.mkdirSync(`${cwd}/empty`);
    fs.writeFileSync(`${cwd}/former-x-log-1`, "the only copy");
    const files = filesIn("lost");
    for (
      const [message, ...args] of [
        ["at least one FOLDER", "file"],
        ["cannot read absent", "file", "absent"],
        ["has no log-N or snapshot-N", "file", "empty"],
        ["it is a directory", "lost/a", "lost/b"],
        ["among a member's files", "lost/a/data/log-9", "lost/a"],
        ["among a member's files", "lost/a/state.json", "lost/a"],
        ["among a member's files", "former-x-log-1", "lost/a"],
      ]
    ) assertStringIncludes((await run(2, "salvage", ...args)).err, message);
    assertEquals(filesIn("lost"), files);
  });
});
