// @ts-nocheck: test code
import { assert, assertEquals, assertMatch } from "@std/assert";
import { describe, it } from "node:test";
import { channel, queue } from "../services/messaging.ts";
import { exclusive, objects, once } from "../services/objects/mod.ts";
import { Machines, untilAborted } from "../acceptance/_harness.ts";
import { engineInternalsOf } from "../member/internals.ts";

/** `busy` leads everything. */
async function three(options = {}) {
  const machines = await Machines.with("abc", { thread: true, partitions: 1, ...options });
  const [busy, other] = machines.all.toSorted((a, b) =>
    b.cluster.isLeader("k") - a.cluster.isLeader("k")
  );
  return { machines, busy, other, during: (promise) => machines.time.during(promise) };
}

describe("a blocked application", () => {
  it("is named in health, leaves its jobs to others, and takes them back", async () => {
    const { machines, busy, other } = await three();
    const runs = [];
    for (const one of [busy, other]) {
      once(one.cluster, "job", "*/2 * * * * *", () => runs.push(one === busy));
    }
    await machines.within(5_000, () => runs.length > 0);
    busy.application.pause(7_000);
    await machines.advance(6_500);
    assertMatch(
      other.cluster.health.reasons.join(),
      RegExp(`application of ${busy.cluster.self.name} blocks`),
    );
    await machines.advance(4_000);
    assertEquals(
      [runs, other.cluster.health.status],
      [[true, false, false, false, true, true], "healthy"],
    );
  });

  it("still runs jobs, locks, objects and tasks after a handoff that was cancelled meanwhile", async () => {
    const hooks = { leaderElected: ({ signal }) => untilAborted(signal) };
    const { machines, busy, other, during } = await three({ hooks });
    const ran = new Set();
    const lock = () => during(exclusive(busy.cluster, "k", () => ran.add("lock")));
    const [box] = [busy, ...machines.all.filter((one) => one !== busy)].map(({ cluster }) =>
      objects(cluster, "box", () => ({ call: () => "object" }))
    );
    once(busy.cluster, "job", "* * * * * *", () => void ran.add("job"));
    queue(busy.cluster, "q").work(() => void ran.add("task"));
    await lock();
    await during(box.get("k").call());
    const engine = engineInternalsOf(busy.cluster, "look").running("look");
    const isHandingOff = () => engine.state.partitions[0].nextLeader !== undefined;
    busy.application.pause(9_000);
    other.cluster.transferLeadership("k", other.cluster.self.name).catch(() => {});
    await machines.within(500, isHandingOff);
    machines.kill(other.cluster.self.name);
    await machines.within(8_000, () => !isHandingOff());
    await machines.advance(10_000);
    ran.clear();
    await lock();
    ran.add(await during(box.get("k").call()));
    await during(queue(busy.cluster, "q").add(1));
    await machines.advance(3_000);
    assertEquals([...ran].sort(), ["job", "lock", "object", "task"]);
  });

  it("takes no new task, and keeps the others for stalledAfterMs", async () => {
    const { machines, busy, other, during } = await three();
    const [held, taken] = [[], []], tasks = queue(other.cluster, "q");
    queue(busy.cluster, "q").work((task) => (held.push(task), untilAborted(task.signal)), {
      concurrency: 9,
      stalledAfterMs: 5_000,
    });
    for (const data of ["running", "on its way", "later"]) {
      if (data === "on its way") busy.application.pause(8_000);
      await during(tasks.add(data, { backoffMs: 0 }));
      await machines.advance(500);
    }
    tasks.work(({ data }) => void taken.push(data));
    await machines.advance(3_500);
    assertEquals(taken, ["later"]);
    await machines.advance(1_500);
    assertEquals(taken.sort(), ["later", "on its way", "running"]);
    await machines.advance(3_000);
    assertEquals(held.map(({ data, signal }) => [data, signal.aborted]), [["running", true]]);
  });

  it("delays no publisher, and gets a gap after a bounded backlog", async () => {
    const { machines, busy, other, during } = await three();
    let heard = "";
    await during(
      channel(busy.cluster, "c").subscribe((text) => void (heard += text[0]), {
        onGap: () => heard += "-",
      }),
    );
    busy.application.pause(1_000);
    for (let i = 0; i < 14; i++) await during(channel(other.cluster, "c").publish("x".repeat(4e6)));
    assert(!busy.application.awake);
    await machines.advance(1_100);
    await during(channel(other.cluster, "c").publish("y"));
    await machines.advance(100);
    assertEquals(heard, "xxxxxxxxx--y");
  });

  it("keeps its objects, whose calls wait, and misses no event", async () => {
    const { machines, busy, other, during } = await three();
    const [, counter] = [busy, other].map(({ cluster }) =>
      objects(cluster, "counter", (_, count = 0) => ({ add: () => ++count })).get("k")
    );
    await during(counter.add());
    busy.application.pause(20_000);
    const added = counter.add();
    const { cluster, started } = machines.start("d", { weight: 0 });
    for (let i = 0; i < 300; i++) await during(other.cluster.setting("s").set(i));
    await during(started.then(() => cluster.close()));
    assertEquals(await during(added), 2);
    await machines.advance(100);
    assertEquals(
      [busy.events.filter((one) => one.endsWith(" d")), busy.cluster.setting("s").value],
      [["join d", "down d", "leave d"], 299],
    );
  });
});
