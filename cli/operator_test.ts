// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { Queue } from "bullmq";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { after, before, describe, it } from "node:test";
import { bullmqBackend } from "../adapters/bullmq.ts";
import { Cluster } from "../cluster/mod.ts";
import { lists, sets } from "../cluster/services/collections/mod.ts";
import { queue } from "../cluster/services/messaging.ts";
import { raft } from "../mod.ts";
import { exclusive, objects, once } from "../cluster/services/objects/mod.ts";
import { needs } from "../tests/_needs.ts";
import { http2 } from "../transport/http2.ts";
import { Protocols } from "../transport/protocols/protocols.ts";
import { MessageStream } from "../transport/rpc/message_stream.ts";
import { secured } from "../transport/rpc/secret.ts";
import { exits } from "./_harness.ts";

const SLOW = { timeout: 110_000 };
const ODD = "private\x1b[2J\nline";
const ESCAPED = "private\\u001b[2J\\u000aline";
const join = (options) =>
  Cluster.join({ name: "a", listen: "127.0.0.1:0", partitions: 4, logger: false, ...options });

describe("the operator's commands", needs("net", "read", "write", "run", "env", "sys"), () => {
  let cwd;
  before(async () => void (cwd = await mkdtemp(`${tmpdir()}/cli-operator-`)));
  after(() => rm(cwd, { recursive: true }));
  const run = (code, cluster, args, secret = "s") =>
    exits(code, ["--url", cluster.self.addr, ...args], { cwd, env: { CLUSTER_SECRET: secret } });

  it("show jobs, locks, entries and objects as text, and start a run", SLOW, async () => {
    await using cluster = await join({ secret: "s" });
    const job = once(cluster, "report", "0 0 1 1 *", () => Promise.reject(new Error(ODD)));
    await cluster.store("s").set(ODD, new Map([[ODD, 1n]]));
    await cluster.store("s").set("large", "\u4e00".repeat(1_000_000));
    await objects(cluster, "room", () => ({ ping() {} })).get(ODD).ping();
    await run(0, cluster, ["jobs", "run", "report"]);
    while ((await job.stats()).failed === 0);
    await exclusive(cluster, ODD, async () => {
      const texts = await Promise.all(
        [["jobs"], ["locks"], ["keys", "s"], ["objects", "room"]].map((args) =>
          run(0, cluster, args)
        ),
      );
      for (const { out } of texts) assertStringIncludes(out, ESCAPED);
      assertMatch(texts[0].out, /\nreport +0 0 1 1 \* +in .* failed .* a +0 done, 1 failed /);
      for (const path of ["/", "/cluster/status", "/cluster/health/detailed", "/metrics"]) {
        const response = await fetch(`http://${cluster.self.addr}${path}`, {
          headers: { accept: "text/html" },
        });
        const text = await response.text();
        assert(response.ok && !text.includes("private"), path);
        if (path === "/") assertStringIncludes(text, "1 lock held");
      }
    });
    const [map, large, open] = await Promise.all([
      run(0, cluster, ["get", "s", ODD]),
      run(0, cluster, ["get", "s", "large", "--json"]),
      run(0, cluster, ["stores", "--json"], ""),
      run(1, cluster, ["get", "s", "none"]),
    ]);
    assertMatch(map.out, /^Map\(1\) \{ .private\\x1b\[2J\\nline. => 1n \}\n$/i);
    assertEquals(
      [JSON.parse(large.out).value.length, JSON.parse(open.out).stores[0].entries],
      [1_000_000, 2],
    );
  });

  it("list policies, and drop one that is not in use", SLOW, async () => {
    await using cluster = await join({ secret: "s" });
    await cluster.store(ODD, { evict: "lru" }).set("k", 1);
    await queue(cluster, "mail", { perKey: { concurrency: 2 } }).stats();
    const [{ out }, { err }] = await Promise.all([
      run(0, cluster, ["policies"]),
      run(1, cluster, ["policies", "drop", "store", ODD]),
      run(2, cluster, ["policies", "drop", "mail"]),
    ]);
    assertMatch(
      out,
      /\nqueue +mail +reclaimable +\{"perKey":\{"concurrency":2\}\}\nstore .* in use /,
    );
    assertStringIncludes(out, ESCAPED);
    assertStringIncludes(err, "clear it first");
    await run(0, cluster, ["policies", "drop", "queue", "mail"]);
    const { inventory } = await (await fetch(`http://${cluster.self.addr}/cluster/status`)).json();
    assertEquals(inventory.policies, { stores: 1, queues: 0, limit: 1_024 });
    assertStringIncludes(
      (await run(0, cluster, ["status", "--wait"])).out,
      "1 store and 0 queues have a policy",
    );
  });

  it("show lists and sets apart from a store of their name, and clear them", SLOW, async () => {
    await using cluster = await join({ secret: "s" });
    const [list, set] = [lists(cluster, "x", { maxBytes: 2 ** 20 }), sets(cluster, "x")];
    await cluster.store("x").set("k", 1);
    await set.add("k", ["a"]);
    await list.push("small", [1]);
    await list.push("large", Array(100).fill(1));
    const [{ out }, open, policies] = await Promise.all([
      run(0, cluster, ["stores", "--prefix", "x"]),
      run(0, cluster, ["stores", "--json"], ""),
      run(0, cluster, ["policies"]),
    ]);
    assertMatch(
      out,
      /\nx +lists +[\d.]+ KiB +0 +2 +0 +1(\.0)? MiB per member\nx +sets .* 0 +1 +0\n/,
    );
    const json = JSON.parse(open.out);
    assertEquals(
      [json.stores, json.lists, json.sets].map((rows) => rows.map((row) => [row.name, row.writes])),
      [[["x", 1]], [["x", 2]], [["x", 1]]],
    );
    assertMatch(policies.out, /\nlists +x +in use /);
    for (
      const [path, expected] of [
        ["/", "<h2>Lists and sets</h2>"],
        ["/cluster/status", '"sets":[{"name":"x"'],
        ["/metrics", 'clusterkit_store_limit_bytes{store="x",collection="lists"} 1048576'],
        ["/metrics", 'clusterkit_store_entries{store="x"} 1\n'],
      ]
    ) {
      const headers = { accept: "text/html" };
      const text = await (await fetch(`http://${cluster.self.addr}${path}`, { headers })).text();
      assertStringIncludes(text, expected);
      assert(!text.includes("\x01") && !text.includes("\\u0001"), path);
    }

    const [ambiguous, ofStore, ofLists] = await Promise.all([
      run(2, cluster, ["get", "x", "k"]),
      run(0, cluster, ["get", "x", "k", "--type", "store"]),
      run(0, cluster, ["keys", "x", "--type", "lists", "--prefix", "s"]),
    ]);
    assertStringIncludes(ambiguous.err, "add --type store or --type lists or --type sets");
    assertEquals([ofStore.out, ofLists.out], ["1\n", "small\n"]);

    const [cleared, missing] = await Promise.all([
      run(0, cluster, ["clear", "lists", "x", "--yes"]),
      run(1, cluster, ["clear", "sets", "y", "--yes"]),
    ]);
    assertEquals(cleared.out, 'Cleared the lists "x".\n');
    assertStringIncludes(missing.err, 'there are no sets "y"');
    assertEquals(
      [await list.size("small"), await list.size("large"), await set.size("k")],
      [0, 0, 1],
    );
    await run(0, cluster, ["clear", "sets", "x", "--yes"]);
    assertEquals([await set.size("k"), await cluster.store("x").get("k")], [0, 1]);
    // A policy is in use until the items of the large list have been swept.
    await run(0, cluster, ["policies", "drop", "lists", "x"]);
  });

  it("show the keys and items of lists and sets, over several pages", SLOW, async () => {
    await using cluster = await join({ secret: "s" });
    const [log, online] = [lists(cluster, "log"), sets(cluster, "online")];
    const numbers = Array.from({ length: 2_500 }, (_, i) => i);
    await log.push("numbers", numbers);
    await log.push("odd", [{ text: ODD }, new Uint8Array(20)], { ttlMs: 3_600_000 });
    for (const i of [1, 2, 3, 4, 5]) await log.push("large", [String(i).repeat(1_000_000)]);
    await online.add("all", numbers.map(String), { score: 2 });
    await online.add("all", [ODD], { score: 1 });
    const lines = async (...args) => (await run(0, cluster, args)).out.split("\n").slice(0, -1);
    const [keys, all, odd, large, rows, first, absent] = await Promise.all([
      lines("keys", "log"),
      lines("get", "log", "numbers", "--json"),
      run(0, cluster, ["get", "log", "odd"]),
      lines("get", "log", "large"),
      lines("get", "online", "all", "--json"),
      lines("get", "online", "all", "--limit", "2"),
      run(1, cluster, ["get", "online", "none"]),
    ]);
    assertEquals(keys.sort(), ["large", "numbers", "odd"]);
    assertEquals(all.map((line) => JSON.parse(line).item), numbers);
    assertMatch(odd.out, /^{"text":"private\\u001b\[2J\\nline"}\nUint8Array\(20\) .*\n$/);
    assertStringIncludes(odd.err, (await log.expiresAt("odd")).toISOString());
    assertEquals(large.map((line) => line[1]).join(""), "12345");
    assertEquals(rows.map((line) => JSON.parse(line)), await online.range("all"));
    assertEquals(first, [`1 ${ESCAPED}`, "2 0"]);
    assertStringIncludes(absent.err, 'the sets "online" have no key "none"');
  });

  it("find lists whose name the inventory leaves out", SLOW, async () => {
    await using cluster = await join({ secret: "s" });
    await lists(cluster, "tenant").push("k", [1]);
    await Promise.all(
      Array.from({ length: 1_001 }, (_, i) => lists(cluster, `tenant ${i}`).push("k", [1, 2, 3])),
    );
    const [got, keys] = await Promise.all([
      run(0, cluster, ["get", "tenant", "k"]),
      run(0, cluster, ["keys", "tenant"]),
      run(1, cluster, ["get", "tenant", "none"]),
    ]);
    assertEquals([got.out, keys.out], ["1\n", "k\n"]);
    await run(0, cluster, ["clear", "lists", "tenant", "--yes"]);
    assertEquals(await lists(cluster, "tenant").size("k"), 0);
  });

  it("clear one key or a prefix of a store, lists or sets", SLOW, async () => {
    await using cluster = await join({ secret: "s" });
    const handles = {
      store: cluster.store("x"),
      lists: lists(cluster, "x"),
      sets: sets(cluster, "x"),
    };
    for (const key of ["a", "ab", "b:1", "b:2"]) {
      await handles.store.set(key, 1);
      await handles.lists.push(key, Array(100).fill(1));
      await handles.sets.add(key, ["1"]);
    }
    const mistakes = [["--only"], ["--prefix", ""], ["--prefix", "a*"], ["--only=a", "--only=ab"]];
    await Promise.all([
      ...mistakes.map((rest) => run(2, cluster, ["clear", "store", "x", ...rest, "--yes"])),
      run(2, cluster, ["clear", "queue", "x", "--prefix", "a", "--yes"]),
    ]);
    await Promise.all(
      Object.entries(handles).map(async ([type, handle]) => {
        const clear = async (...rest) =>
          (await run(0, cluster, ["clear", type, "x", "--yes", ...rest])).out;
        assertEquals(await clear("--only", "a"), `Deleted 1 key of the ${type} "x".\n`);
        assertEquals(JSON.parse(await clear("--only", "a", "--json")).keys, 0);
        assertEquals(JSON.parse(await clear("--prefix", "b:", "--json")).keys, 2);
        const left = await Array.fromAsync(handle.list());
        assertEquals(left.map((one) => type === "store" ? one[0] : one), ["ab"]);
      }),
    );
  });

  it("list and pause queues, and show, retry and remove failed tasks", SLOW, async () => {
    await using cluster = await join({ secret: "s" });
    const mail = queue(cluster, "<i>mail");
    const worker = mail.work(function sendMail() {
      throw Object.assign(new Error(ODD, { cause: new TypeError("private") }), {
        code: "private",
      });
    });
    for (const id of "abcd") {
      await mail.add({ to: "private".repeat(20) }, { id, key: "k", attempts: 1 });
    }
    while ((await mail.stats()).failed < 4) await new Promise((next) => setImmediate(next));
    await worker.close();
    const queues = (code, verb, args, secret) =>
      run(code, cluster, ["queues", verb, mail.name, ...args], secret);
    const [open, failed, first, completed] = await Promise.all([
      run(0, cluster, ["queues"], ""),
      queues(0, "failed", []),
      queues(0, "failed", ["--limit", "1", "--json"]),
      run(0, cluster, ["__complete", "--", "--url", cluster.self.addr, "queues", "retry", ""]),
      queues(6, "failed", [], ""),
      queues(6, "retry", ["--all"], "wrong"),
      queues(2, "retry", []),
      queues(2, "remove", ["a", "--all"]),
      queues(1, "remove", ["a", "other key"]),
    ]);
    assertMatch(open.out, /\n<i>mail +0 +0 +0 +4 +[\d.]+ KiB +0 +4 +0 +4\n$/);
    assertMatch(failed.out, /\na +k +\d+ s ago +1 +\{"to":"(private)+pri… +Error: /);
    assertStringIncludes(failed.out, ESCAPED);
    const { data, error, attempts } = JSON.parse(first.out);
    assertEquals([data, error, attempts], [{ to: "private".repeat(20) }, `Error: ${ODD}`, 1]);
    assertEquals(
      [failed.err, first.err.includes("More than"), completed.out],
      ["", true, "<i>mail\n"],
    );
    const response = await cluster.api({ details: true }).request("/", {
      headers: { accept: "text/html" },
    });
    const page = await response.text();
    assert(page.includes("<b>&lt;i&gt;mail</b>") && !page.includes("private"));
    assertMatch(page, /<pre>[^<]*sendMail[^<]*\[cause\] TypeError\n +at /);
    assertStringIncludes(page, "4 tasks have failed in the queue");
    assertEquals(JSON.parse(first.out).failure.cause.name, "TypeError");
    const [shown, paused] = await Promise.all([
      queues(0, "show", ["c"]),
      queues(0, "pause", []),
      queues(1, "show", ["c", "other key"]),
    ]);
    assertMatch(
      shown.out,
      /^Task "c" with the key "k".*sendMail.*\[cause\].*\n +code: "private"\n$/s,
    );
    assert(!shown.out.includes("\x1b") && !shown.out.includes('Task "d"'));
    const [listed] = await Promise.all([
      run(0, cluster, ["queues"], ""),
      queues(6, "resume", [], ""),
    ]);
    assertMatch(listed.out, /\n<i>mail +paused +0 /);
    assertEquals([await mail.isPaused(), paused.err], [true, ""]);
    await Promise.all([
      queues(0, "resume", []),
      queues(0, "retry", ["a"]),
      queues(0, "remove", ["b", "k"]),
    ]);
    assertEquals(await mail.isPaused(), false);
    assertEquals(await mail.stats(), { waiting: 1, delayed: 0, active: 0, failed: 2 });
    assertEquals(JSON.parse((await queues(0, "retry", ["--all", "--json"])).out).count, 2);
    assertEquals(await mail.stats(), { waiting: 3, delayed: 0, active: 0, failed: 0 });
  });

  it("list BullMQ's queues, and refuse to act on them", SLOW, async () => {
    await using cluster = await join({ secret: "s" });
    await using cleanup = new AsyncDisposableStack();
    for (const name of ["mail", "shared"]) {
      const theirs = new Queue(name, { connection: {} }, bullmqBackend(cluster));
      cleanup.defer(() => theirs.close());
      await theirs.add("first", {}, { jobId: "one" });
    }
    const ours = queue(cluster, "shared");
    await ours.add(1);
    const [listed, selected, stores, , ...refused] = await Promise.all([
      run(0, cluster, ["queues"]),
      run(0, cluster, ["queues", "--prefix", "ma", "--json"], ""),
      run(0, cluster, ["stores"]),
      run(0, cluster, ["queues", "pause", "shared"]),
      ...[
        ["pause", "bull:mail"],
        ["failed", "mail"],
        ["show", "mail", "one"],
        ["retry", "mail", "--all"],
        ["remove", "bull:shared", "one"],
      ].map((args) => run(1, cluster, ["queues", ...args])),
    ]);
    assertMatch(
      listed.out,
      /\nshared .*\n\nBULLMQ QUEUE .*\nbull:mail +no worker +1( +0){7} +[1-9].*B\n/,
    );
    assertEquals(JSON.parse(selected.out).bullmqQueues.map(({ name }) => name), ["bull:mail"]);
    assertMatch(stores.out, /TASKS +BULLMQ\n/);
    for (const { err } of refused) assertStringIncludes(err, "is BullMQ's");
    assertEquals(
      [await ours.isPaused(), await queue(cluster, "bull:mail").isPaused()],
      [true, false],
    );
  });

  it("list delayed tasks, and clear data only when confirmed", SLOW, async () => {
    await using cluster = await join({ secret: "s" });
    await using cleanup = new AsyncDisposableStack();
    const theirs = new Queue("old", { connection: {} }, bullmqBackend(cluster));
    cleanup.defer(() => theirs.close());
    await theirs.addBulk(Array(2_500).fill({ name: "n", data: {}, opts: { delay: 600_000 } }));
    await queue(cluster, "old").add("later", { id: "one", delayMs: 600_000 });
    for (const name of ["old", "older"]) await cluster.store(name).set("k", 1);
    const [tasks, unconfirmed] = await Promise.all([
      run(0, cluster, ["queues", "tasks", "old"]),
      run(1, cluster, ["clear", "store", "older"]),
      run(6, cluster, ["clear", "store", "older", "--yes"], "wrong"),
      run(1, cluster, ["clear", "store", "ol", "--yes"]),
    ]);
    assertMatch(tasks.out, /\none +delayed +.* ago +in \d+ min.* 0 +"later"\n$/);
    assertMatch(
      unconfirmed.err,
      /In the cluster .*at 127.0.0.1:\d+, the store "older" has 1 entry.*nothing was changed/s,
    );
    assertMatch(
      (await run(1, cluster, ["clear", "queue", "old"])).err,
      /kept results are deleted too; .* [1-9]/,
    );
    await Promise.all([["store", "old"], ["queue", "old"], ["bullmq", "bull:old"]]
      .map((words) => run(0, cluster, ["clear", ...words, "--yes"])));
    const { inventory } = await (await cluster.api().request("/status")).json();
    assertEquals(inventory.stores.map(({ name, entries }) => [name, entries]), [
      ["older", 1],
      ["old", 0],
    ]);
    assertEquals([inventory.memory[0].taskBytes, inventory.memory[0].bullmqBytes], [0, 0]);
  });

  it("warn of a prefix that ends in *, and keep their output", SLOW, async () => {
    await using cluster = await join({ secret: "s" });
    await cluster.store("s").set("ada:*", 1);
    const [keys, stores, plain] = await Promise.all([
      run(0, cluster, ["keys", "s", "--prefix", "ada:*"]),
      run(0, cluster, ["stores", "--prefix", "*", "--json"]),
      run(0, cluster, ["keys", "s", "--prefix", "ada:"]),
    ]);
    for (const { err } of [keys, stores]) assertEquals(err.match(/ends in "\*"/g).length, 1);
    assertEquals([keys.out, plain.err], [plain.out, ""]);
    JSON.parse(stores.out);
  });

  it("prove the secret, also for drain and remove", SLOW, async () => {
    await using a = await join({ secret: "s" });
    await using b = await join({ secret: "s", name: "b", seeds: [a.self.addr] });
    const [, , live] = await Promise.all([
      run(6, a, ["locks"], "wrong"),
      run(6, a, ["keys", "s"], ""),
      run(1, a, ["remove", "b"]),
      run(0, a, ["drain", "b"]),
    ]);
    assertStringIncludes(live.err, "is live");
    assertEquals(a.members.find(({ name }) => name === b.self.name).weight, 0);
    const metrics = await (await a.metricsRoutes().request("/metrics")).text();
    assert(metrics.includes("clusterkit_") && !/"\/(drain|remove)"/.test(metrics));
  });

  it(
    "remove asks, and says that a member whose directory it gives up keeps running",
    SLOW,
    async () => {
      const options = { secret: "s", coordination: raft({ dir: `${cwd}/a` }) };
      const before = await join(options);
      await before.store("s").set("key", 1);
      await before.close();
      await rm(`${cwd}/a/data`, { recursive: true });
      await using a = await join(options);
      const { err } = await run(1, a, ["remove", "a"]);
      assertStringIncludes(err, "the only copy");
      assertStringIncludes(err, "nothing was changed");
      assertStringIncludes(
        (await run(0, a, ["remove", "a", "--yes"])).out,
        "former directory of a",
      );
      assertEquals(await a.store("s").get("key"), undefined);
    },
  );

  it("are refused by a cluster without a secret, which shows no details either", SLOW, async () => {
    await using cluster = await join();
    await using protocols = new Protocols(secured(http2(), { secret: undefined, refused() {} }));
    const stream = new MessageStream(await protocols.transport("operator").dial(cluster.self.addr));
    await stream.send({ type: "keys", store: "s", prefix: "" });
    assertEquals((await stream.receive()).reason, "otherSecret");
    const { inventory } = await (await cluster.api({ details: true }).request("/status")).json();
    assertEquals([inventory.counts.locks, inventory.locks], [0, undefined]);
  });
});
