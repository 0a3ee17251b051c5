// @ts-nocheck: test code
import { assert, assertEquals, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { isThreaded } from "../../../../tests/support/mode.ts";
import { announceExit } from "../../../coordination/exits.ts";
import { clusterOf } from "../../../store/_harness.ts";
import { runtimeOf } from "../../../store/wal/_harness.ts";
import { queue } from "../../messaging.ts";
import { sendCommand } from "../caller/send.ts";
import { EMPTY, gated, keyLedBy } from "./_harness.ts";

/** `b` runs two tasks, of which it leads one. `c` has an idle worker. */
async function running(options = {}) {
  const { world, members: [a, b, c] } = await clusterOf("abc");
  const [first, second, tasks] = [gated(), gated(), queue(a, "q")];
  queue(b, "q").work(first.handler, { concurrency: 2, ...options });
  for (const leader of [a, b]) await tasks.add(1, { key: keyLedBy(leader), backoffMs: 0 });
  await world.advance(500);
  queue(c, "q").work(second.handler, { concurrency: 2 });
  return {
    world,
    a,
    b,
    c,
    tasks,
    aborted: () => first.started.map(({ signal }) => signal.aborted),
    repeated: () => second.started.map(({ attempt }) => attempt),
    finish: () => world.advance(1_000, first.started.forEach((task) => task.finish())),
  };
}

describe("a member's worker that falls silent", () => {
  it("keeps its tasks through a pause, renews them without its session, and succeeds late", async () => {
    const { world, b, tasks, aborted, repeated, finish } = await running();
    const { session } = runtimeOf(b).local;
    world.pause("b", 25_000);
    await world.advance(65_000);
    assert(runtimeOf(b).local.session > session);
    assertEquals(aborted(), [false, false]);
    await finish();
    assertEquals([repeated(), await tasks.stats()], [[], EMPTY]);
  });

  it("loses them after stalledAfterMs, and aborts when it resumes", async () => {
    const { world, tasks, aborted, repeated, finish } = await running({ stalledAfterMs: 8_000 });
    world.pause("b", 14_000);
    await world.advance(8_000);
    assertEquals(repeated(), []);
    await world.advance(6_001);
    assertEquals([repeated(), aborted()], [[2, 2], [true, true]]);
    await finish();
    assertEquals(await tasks.stats(), { ...EMPTY, active: 2 });
  });

  for (const groups of [["b", "ac"], ["a", "b", "c"]]) {
    it(`keeps them through the partition ${groups.join("|")} for less than stalledAfterMs`, async () => {
      const { world, tasks, aborted, repeated, finish } = await running();
      world.split(...groups.map((names) => [...names]));
      await world.advance(25_000);
      world.split();
      await world.advance(40_000);
      await finish();
      assertEquals([aborted(), repeated(), await tasks.stats()], [[false, false], [], EMPTY]);
    });
  }

  it("keeps them when only its connections close", async () => {
    const { world, repeated } = await running({ stalledAfterMs: 8_000 });
    world.crash("b");
    await world.advance(10);
    world.split(["a", "c"]);
    await world.advance(8_000);
    assertEquals(repeated(), []);
    await world.advance(6_000);
    assertEquals(repeated(), [2, 2]);
  });

  it("loses them with its session when its port refuses connections", async () => {
    const { world, repeated } = await running();
    world.crash("b");
    await world.advance(4_000);
    assertEquals(repeated(), [2, 2]);
  });

  it("loses them when it is killed during a long pause", async () => {
    const { world, repeated } = await running();
    world.pause("b", 60_000);
    await world.advance(10_000);
    world.crash("b");
    await world.advance(1_500);
    assertEquals(repeated(), [2, 2]);
  });

  it("aborts and loses them at once when it announces its exit, also just after a pause", async () => {
    const { world, b, aborted, repeated } = await running();
    world.pause("b", 1_000);
    await world.advance(1_500);
    announceExit(runtimeOf(b));
    if (isThreaded()) await world.advance(0); // a real exit begins on the application side
    assertEquals(aborted(), [true, true]);
    await world.advance(1_000);
    assertEquals(repeated(), [2, 2]);
  });

  it("loses a claim that was stored without a lease with its session", async () => {
    const { world, members: [a, b] } = await clusterOf("abc", { partitions: 1 });
    const [tasks, { started, handler }] = [queue(a, "q"), gated()];
    await tasks.add(1, { backoffMs: 0 });
    const { session } = runtimeOf(b).local;
    const claim = { type: "claim", queue: "q", session, id: 1, limit: 1 };
    await Promise.all([sendCommand(runtimeOf(b), 0, claim), world.advance(100)]);
    tasks.work(handler);
    await world.advance(5_000);
    assertEquals(started, []);
    world.pause("b", 5_000);
    await world.advance(5_001);
    assertEquals(started.map(({ attempt }) => attempt), [2]);
  });

  it("needs a valid stalledAfterMs", async () => {
    const { members: [a] } = await clusterOf("a", { partitions: 1 });
    const work = (stalledAfterMs) => () => queue(a, "q").work(() => {}, { stalledAfterMs });
    for (const ms of [99, -1, NaN, Infinity]) assertThrows(work(ms), RangeError, "stalledAfterMs");
    assertThrows(work("30s"), TypeError, "stalledAfterMs");
  });
});
