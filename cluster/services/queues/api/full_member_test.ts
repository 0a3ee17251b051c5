// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { assertRefused, clusterOf, MIB, range, usageOf } from "../../../store/_harness.ts";
import { queue } from "../../../../tests/support/callers.ts";
import { EMPTY } from "./_harness.ts";

const maxDataBytes = MIB / 2;
const shareOf = (member) => usageOf(member).pinnedBytes / maxDataBytes;
const long = (i) => `${i}`.padEnd(200, "语");
const rate = { perKey: { rate: { limit: 5, windowMs: 86_400_000 } } };

/** Adds tasks to the queues in turn, until one is refused or the budget is used. */
async function fill(member, queues, optionsOf = () => ({})) {
  let count = 0;
  for (let isFull = false; !isFull && shareOf(member) < 1;) {
    await Promise.all(
      range(10).map((i) =>
        queues[i % queues.length].add(0, { attempts: 1, ...optionsOf(count++) })
          .catch(() => isFull = true)
      ),
    );
  }
}

describe("a backlog that fills the budget and then fails", () => {
  for (
    const [name, count, text, policy, optionsOf] of [
      ["with Chinese errors", 1, "语"],
      ["with escaped errors, in ten small queues", 10, "\x01"],
      ["with long ids and keys", 1, "x", {}, (i) => ({ id: long(i), key: long(i) })],
      ["with rate limits", 1, "x", rate, (i) => ({ key: `k${i}` })],
    ]
  ) {
    it(`${name} leaves room for sessions, and runs again once the cause is gone`, async () => {
      const { world, members: [a] } = await clusterOf("a", { maxDataBytes, partitions: 1 });
      const queues = range(count).map((i) => queue(a, `q${i}`, policy));
      await fill(a, queues, optionsOf);
      let error = new Error(text.repeat(100));
      for (const one of queues) one.work(() => error && Promise.reject(error), { concurrency: 5 });
      await world.advance(10_000);
      assert(shareOf(a) > 1.3 && shareOf(a) < 1.45, `${shareOf(a)}`);
      await a.store("sessions").set("ada", "x".repeat(100));
      for await (const task of queues[0].failed()) assert(task.error.endsWith("…"), task.error);
      error = undefined;
      await world.advance(10_000);
      for (const one of queues) assertEquals({ ...await one.stats(), failed: 0 }, EMPTY);
    });
  }

  it("stops within the budget of a smaller follower, and goes on when retention has made room", async () => {
    const { world, members: [a], join } = await clusterOf("a", { partitions: 1 });
    const small = await join("small", { maxDataBytes });
    await world.advance(5_000);
    assert(a.isLeader("k"));
    const mail = queue(a, "q", { keepFailedMs: 30_000 });
    await fill(small, [mail], (i) => ({ id: long(i), key: long(i) }));
    mail.work(() => Promise.reject(new Error("no")));
    await world.advance(20_000);
    assert(shareOf(small) < 1.5 && (await mail.stats()).waiting > 0, `${shareOf(small)}`);
    await world.advance(45_000);
    assertEquals(await mail.stats(), EMPTY);
  });
});

it("a result that would take its member beyond 145 % is replaced, and its task runs once", async () => {
  const { members: [a] } = await clusterOf("a", { maxDataBytes });
  const mail = queue(a, "q", { keepResultMs: 60_000 });
  let runs = 0;
  mail.work(() => (runs++, "语".repeat(300_000)));
  await assertRefused(mail.result(await mail.add(0)), "resultNotStored", "full");
  assertEquals([runs, await mail.stats()], [1, EMPTY]);
});

it("a paced queue runs again within a second of its member's getting room, however long its pause", async () => {
  const { world, members: [a] } = await clusterOf("a", { maxDataBytes: MIB, partitions: 1 });
  const mail = queue(a, "mail");
  let attempts = 0;
  await Promise.all(range(50).map((i) => mail.add(i, { attempts: 1 })));
  usageOf(a).add("other", 2 * MIB);
  mail.work(() => Promise.reject(new Error(`attempt ${++attempts}`)));
  await world.advance(70_000);
  assertEquals(attempts, 7);
  usageOf(a).add("other", -2 * MIB);
  await world.advance(1_100);
  assertEquals(attempts, 50);
});
