// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { describe, it } from "node:test";
import { kindNoticesOf } from "../../../dashboard/core/inventory_words.ts";
import { SLOW } from "../../services/jobs/api/_harness.ts";
import { queue } from "../../services/messaging.ts";
import { objects } from "../../services/objects/mod.ts";
import { runtimeOf } from "../../store/wal/_harness.ts";
import { clusterOf, range } from "./_harness.ts";

const clear = (target, name) => ({ type: "clear", target, name });

describe("an operator", () => {
  it("sees a renamed kind, and deletes its data and alarms but no others", SLOW, async () => {
    const { members, world, run, inventory } = await clusterOf();
    const rung = [];
    const declare = (member, kind) =>
      objects(member, kind, ({ storage, alarm }) => ({
        fill(atMs) {
          for (const item of ["x".repeat(1_000), "deleted"]) storage.append(item);
          storage.delete("#000000000000002");
          alarm("remind", new Date(atMs));
        },
        size: () => storage.size,
        alarm: () => void rung.push(kind),
      }));
    const dueMs = runtimeOf(members.all[0]).wallMs() + 60_000;
    for (const kind of ["cart", "carts"]) {
      const [all] = members.all.map((member) => declare(member, kind));
      await members.finish(Promise.all(range(20).map((i) => all.get(`${i}`).fill(dueMs))));
    }
    await assertRejects(() => run(clear("kind", "cart")), Error, "a member declares it");
    assertEquals(kindNoticesOf(await inventory()), []);
    for (const [old, name] of ["ad", "be", "cf"]) {
      declare(await members.join(name), "carts");
      await world.advance(3_000);
      await members.finish(members.all[0].close());
      members.living.delete(old);
    }
    await world.advance(3_000);
    const found = await inventory();
    const summary = ({ kinds }) =>
      kinds.map((one) => [one.name, one.members, one.stored, one.alarms]);
    assertEquals(summary(found), [["cart", 0, 20, 20], ["carts", 3, 20, 20]]);
    assert(found.kinds[0].bytes > 20_000 && found.kinds[0].bytes < 40_000);
    assertStringIncludes(kindNoticesOf(found).join(), '"cart", which has 20 stored objects and 20');

    await run(clear("kind", "cart"));
    assertEquals(summary(await inventory()), [["carts", 3, 20, 20]]);
    const records = [...runtimeOf(members.all[0]).data.replicas.all.values()]
      .flatMap(({ replica }) => replica.entries.keys()).filter((key) => key.includes('"appended"'));
    assertEquals(new Set(records.map((key) => key.split('"')[3])), new Set(["carts"]));
    const [again] = members.all.map((member) => declare(member, "cart"));
    await world.advance(60_000);
    assertEquals([rung, await members.finish(again.get("0").size())], [Array(20).fill("carts"), 0]);

    world.crash("f");
    await assertRejects(() => run(clear("kind", "other")), Error, "f did not respond");
  });

  it("lists and clears a queue's delayed tasks, also a second time", SLOW, async () => {
    const { members, run, inventory } = await clusterOf();
    const [old, other] = ["old", "older"].map((name) => queue(members.all[1], name));
    // The other queue keeps the tables large enough for a prefix index.
    await members.finish(Promise.all(range(100).map((i) => other.add(i, { key: "0" }))));
    for (const _ of range(2)) {
      const add = (i) => old.add(i, { delayMs: 3_600_000, ...(i > 9 && { key: `${i % 5}` }) });
      await members.finish(Promise.all(range(400).map(add)));
      const [task, ...rest] = await run({ type: "tasks", queue: "old", limit: 3 });
      assertEquals(
        [task.state, task.dueMs - task.addedMs, rest.indexOf(null)],
        ["delayed", 3_600_000, 2],
      );
      await run(clear("queue", "old"));
      assertEquals(await run({ type: "tasks", queue: "old", limit: 3 }), []);
      assertEquals((await inventory()).queues.find(({ name }) => name === "old").memoryBytes, 0);
    }
    assertEquals((await members.finish(other.stats())).waiting, 100);
  });

  it("leaves an active task, and finds a queue that has only results", SLOW, async () => {
    const { members, world, run, inventory } = await clusterOf();
    const old = queue(members.all[2], "old", { keepResultMs: 3_600_000 });
    const result = Promise.withResolvers();
    old.work(() => result.promise);
    await members.finish(old.add(1));
    await world.advance(1_000);
    await run(clear("queue", "old"));
    result.resolve("x".repeat(5_000));
    await members.finish(members.all[2].close());
    await world.advance(3_000);
    assert((await inventory()).queues[0].memoryBytes > 5_000);
    await run(clear("queue", "old"));
    assertEquals((await inventory()).queues, []);
  });

  it("leaves a line in the member's log", SLOW, async () => {
    const { members, run } = await clusterOf();
    await run(clear("store", "carts"));
    await run(clear("bullmq", "bull:mail"));
    await assertRejects(() => run(clear("all", "a")), TypeError);
    assertEquals(members.namesLogged("command clear"), ["carts", "bull:mail"]);
  });

  it("cannot clear by an invalid name or type", SLOW, async () => {
    const { run } = await clusterOf();
    for (
      const wrong of [["store", ""], ["store", "a\0"], ["queue", "a\0"], ["kind"], ["all", "a"]]
    ) {
      await assertRejects(() => run(clear(...wrong)), TypeError);
    }
  });
});
