// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { clusterOf } from "../../../store/_harness.ts";
import { queue } from "../../messaging.ts";
import { elapse, gated } from "./_harness.ts";

/** Three members that hold the tasks, and workers that the test crashes. */
async function setUp(options) {
  const { world, members: [a], join } = await clusterOf("abc", options);
  let count = 0;
  const startWorker = () => join(`w${++count}`, { weight: 0 });
  /** Crashes a member while it runs all tasks of `q`. */
  async function crashAll() {
    const member = await startWorker();
    queue(member, "q").work(gated().handler, { concurrency: 10 });
    await world.advance(1_000);
    world.crash(member.self.name);
    await world.advance(6_000);
  }
  return { world, a, tasks: queue(a, "q"), startWorker, crashAll };
}

describe("a task that kills its process", () => {
  for (const attempts of [2, 3, 5]) {
    it(`fails alone after ${attempts} attempts, beside another culprit and another queue`, async () => {
      const { world, a, startWorker } = await setUp();
      const [kills, done] = [[], new Set()];
      const ids = ["bad", "0", "1", "2", "3", "4", "5", "6", "7", "worse", "8", "9"];
      for (const [at, id] of ids.entries()) {
        const key = at % 3 === 1 ? id : undefined;
        await queue(a, "qr"[at % 2]).add(0, { id, key, attempts, backoffMs: 0 });
      }
      for (let starts = 0, rounds = 0; rounds < 20; rounds++, await world.advance(6_000)) {
        if (starts > kills.length) continue;
        starts++;
        await world.advance(5_000);
        const member = await startWorker();
        for (const name of "qr") {
          queue(member, name).work(async ({ id }) => {
            await elapse(member, id.length > 1 ? 300 : 1_000);
            if (id.length === 1) return done.add(id);
            if (starts > kills.length) world.crash(member.self.name, kills.push(id));
            await new Promise(() => {});
          }, { concurrency: 3 });
        }
      }
      for (const [name, id] of [["q", "bad"], ["r", "worse"]]) {
        const failed = await Array.fromAsync(queue(a, name).failed());
        assertEquals(failed.map((task) => [task.id, task.attempts]), [[id, attempts]]);
        assert(kills.filter((one) => one === id).length <= attempts);
      }
      assertEquals(done.size, 10);
    });
  }

  it("makes suspects with its second crash, which run one at a time beside other tasks", async () => {
    const { world, tasks, crashAll } = await setUp();
    const { started, handler } = gated();
    for (const id of "xyz") await tasks.add(0, { id, backoffMs: 0 });
    await crashAll();
    await crashAll();
    for (let i = 0; i < 2; i++) tasks.work(handler, { concurrency: 5 });
    await world.advance(1_000);
    for (const id of "xyz") await tasks.add(0, { id: `new ${id}` });
    await world.advance(60_000);
    assertEquals(started.map(({ attempt }) => attempt), [3, 1, 1, 1]);
    await world.advance(500, started[0].finish());
    assertEquals(started.map(({ attempt }) => attempt), [3, 1, 1, 1, 3]);
  });

  it("holds other tasks only for a bounded time, around a last attempt", async () => {
    const { world, a, tasks, crashAll } = await setUp();
    const [{ started, handler }, others] = [gated(), queue(a, "r")];
    const after = async (ms) => (await world.advance(ms), started.map(({ data }) => data));
    others.work(handler, { concurrency: 5 });
    await others.add("endless");
    await tasks.add("suspect", { attempts: 2, backoffMs: 0 });
    await crashAll();
    tasks.work(handler);
    await world.advance(1_000);
    await others.add("held");
    assertEquals(await after(28_000), ["endless"]);
    assertEquals(await after(30_000), ["endless", "suspect"]);
    assertEquals(await after(2_000), ["endless", "suspect", "held"]);
  });

  it("holds no task once the suspect is gone, or its worker has closed", async () => {
    for (const ends of ["task", "worker"]) {
      const { world, a, tasks, crashAll } = await setUp();
      const [{ started, handler }, others] = [gated(), queue(a, "r")];
      others.work(handler, { concurrency: 5 });
      await others.add("endless");
      const id = await tasks.add("suspect", { attempts: 2, backoffMs: 0 });
      await crashAll();
      const worker = tasks.work(handler);
      await world.advance(1_000);
      await others.add("held");
      void (ends === "task" ? tasks.remove(id) : worker.close());
      await world.advance(1_000);
      assertEquals(started.map(({ data }) => data), ["endless", "held"]);
    }
  });
});
