// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { channel, queue } from "../../services/messaging.ts";
import { coordinator, exclusive, objects } from "../../services/objects/mod.ts";
import { Cluster, ClusterError, memory } from "../../mod.ts";

const create = (options = {}) =>
  new Cluster({
    coordination: memory(),
    advertiseAddr: "",
    partitions: 4,
    logger: false,
    ...options,
  });

describe("calls while a member starts", () => {
  it("run in call order, with the arguments as they were", async () => {
    await using member = create();
    const before = member.store("s");
    const started = member.start();
    const store = member.store("s");
    const value = { list: [1] };
    const calls = [
      store.set("k", 1),
      before.increment("k").then(({ value }) => value),
      store.take("k"),
      before.set("k", value),
      store.get("k"),
      Array.fromAsync(store.list()),
    ];
    value.list.push(2);
    const kept = { list: [1] };
    assertEquals(await Promise.all(calls), [undefined, 2, 2, undefined, kept, [["k", kept]]]);
    await started;
  });

  it("take class instances as they were", async () => {
    await using member = create();
    const started = member.start();
    const row = new class {
      id = 1;
    }();
    const [heard, worked] = [Promise.withResolvers(), Promise.withResolvers()];
    const calls = [
      member.store("s").set("set", row),
      member.store("s").add("add", row),
      channel(member, "c").subscribe(heard.resolve),
      channel(member, "c").publish(row),
      queue(member, "q").add(row),
      assertRejects(() => member.store("s").set("k", { toJSON: () => row.no.field }), TypeError),
    ];
    row.id = 2;
    await Promise.all([started, ...calls]);
    queue(member, "q").work(({ data }) => worked.resolve(data));
    const reads = ["set", "add"].map((key) => member.store("s").get(key));
    assertEquals(
      await Promise.all([...reads, heard.promise, worked.promise]),
      Array(4).fill({ id: 1 }),
    );
  });

  it("wait in every service", async () => {
    await using member = create();
    const started = member.start();
    const heard = Promise.withResolvers();
    const results = await Promise.all([
      member.setting("s").update(() => 1),
      queue(member, "q").add(0, { id: "task" }),
      exclusive(member, "lock", () => 2),
      coordinator(member).shouldRun("run", 1_000),
      objects(member, "kind", () => ({ echo: (value) => value })).get("k").echo(3),
      heard.promise,
      channel(member, "c").subscribe(heard.resolve),
      channel(member, "c").publish(4),
      member.setting("s").watch().next(),
      member.watch().next(),
    ]);
    assertEquals(results.slice(0, 6), [1, "task", 2, true, 3, 4]);
    await started;
  });

  it("do not run once aborted", async () => {
    await using member = create();
    const started = member.start();
    const abort = new AbortController();
    const write = member.store("s").set("k", 1, { signal: abort.signal });
    abort.abort(new Error("gave up"));
    await assertRejects(() => write, Error, "gave up");
    await started;
    assertEquals(await member.store("s").get("k"), undefined);
  });

  it("time out with the cause, are bounded, and end with close()", async () => {
    const member = create({ minClusterSize: 2 });
    member.start().catch(() => {});
    const store = member.store("s");
    const error = await assertRejects(() => store.get("k"), ClusterError, "minClusterSize");
    assertEquals([error.reason, error.outcome], ["timeout", "not-done"]);
    const calls = Array.from({ length: 10_001 }, () => store.get("k").catch((error) => error));
    await member.close();
    assertEquals((await calls[9_999]).name, "StoppedError");
    assertEquals((await calls[10_000]).reason, "overloaded");
  });

  it("fail with the error of the start", async () => {
    await using member = create({ minClusterSize: 2 });
    const abort = new AbortController();
    member.start([], { signal: abort.signal }).catch(() => {});
    const read = member.store("s").get("k");
    abort.abort(new Error("no start"));
    await assertRejects(() => read, Error, "no start");
  });
});
