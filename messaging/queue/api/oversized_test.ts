// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { assertRefused, clusterOf, range } from "../../../store/_harness.ts";
import { runtimeOf } from "../../../store/wal/_harness.ts";
import { queue } from "../../mod.ts";
import { UnrecoverableError } from "../engine/unrecoverable_error.ts";
import { EMPTY, gated } from "./_harness.ts";

const limitChanges = (leader) => runtimeOf(leader).data.leaderOf(0).limits.maxChangeBytes = 4_000;

describe("a queue's command that is too large to replicate", () => {
  it("fails an add, and keeps the uncommitted adds around it", async () => {
    const { members: [a] } = await clusterOf("abc", { partitions: 1 });
    const mail = queue(a, "q");
    await mail.add("first");
    limitChanges(a);
    const large = "语".repeat(2_000);
    await Promise.all([
      mail.add("before", { id: "before" }),
      assertRefused(mail.add(large, { id: "large" }), "full"),
      mail.add("after", { id: "after" }),
      assertRefused(mail.add(large), "full"),
    ]);
    assertEquals(await mail.stats(), { ...EMPTY, waiting: 3 });
  });

  it("ends each task of a report once, and replaces only what does not fit", async () => {
    const { world, members: [a, b] } = await clusterOf("abc", { partitions: 1 });
    const mail = queue(a, "q", { keepResultMs: 60_000 });
    const { started, handler } = gated();
    for (const id of ["small", "result", "error", "medium"]) await mail.add(id, { id });
    queue(b, "q").work(handler, { concurrency: 4 });
    await world.advance(100);
    limitChanges(a);
    started[0].finish("ok");
    started[1].finish("语".repeat(2_000));
    started[2].fail(new UnrecoverableError("语".repeat(2_000)));
    started[3].finish("x".repeat(3_000));
    assertEquals(await mail.result("small"), "ok");
    await assertRefused(mail.result("result"), "resultNotStored", "too large");
    await assertRejects(() => mail.result("error"), Error, "too large");
    assertEquals(await mail.result("medium"), "x".repeat(3_000));
    await world.advance(30_000);
    assertEquals([started.length, await mail.stats()], [4, { ...EMPTY, failed: 1 }]);
  });

  for (const step of ["claim", "recover", "expire"]) {
    it(`continues "${step}" task by task`, async () => {
      const { world, members: [a], join } = await clusterOf("abc", { partitions: 1 });
      const worker = await join("worker", { weight: 0 });
      const mail = queue(a, "q", { keepFailedMs: 60_000 });
      const { started, handler } = gated();
      for (const i of range(20)) await mail.add(i, { id: `${i}`.padEnd(200, "语"), attempts: 1 });
      if (step === "claim") limitChanges(a);
      queue(worker, "q").work(handler, { concurrency: 20 });
      await world.advance(5_000);
      assertEquals(started.map(({ attempt }) => attempt), range(20).map(() => 1));
      if (step === "recover") limitChanges(a);
      world.crash("worker");
      await world.advance(40_000);
      assertEquals(await mail.stats(), { ...EMPTY, failed: 20 });
      limitChanges(a);
      await world.advance(65_000);
      assertEquals(await mail.stats(), EMPTY);
    });
  }
});
