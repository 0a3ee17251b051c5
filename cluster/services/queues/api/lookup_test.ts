// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { SILENT } from "../../../../kit/logger.ts";
import { clusterOf } from "../../../store/_harness.ts";
import { UnrecoverableError } from "../../messaging.ts";
import { queue } from "../../../../tests/support/callers.ts";
import { decodeCommand, encodeCommand } from "../core/commands.ts";
import { Attempt } from "../worker/attempt.ts";
import { gated, keyLedBy } from "./_harness.ts";

describe("a queue's get", () => {
  it("follows a task through its states and a failover", async () => {
    const { world, members: [a, , c] } = await clusterOf("abc");
    const tasks = queue(a, "q", { keepResultMs: 60_000 });
    const id = keyLedBy(c), data = { at: new Date(7) };
    const status = async () => {
      const task = await tasks.get(id);
      return [task?.state, task?.attempts];
    };
    assertEquals(await tasks.get(id), undefined);
    await tasks.add(data, { id, delayMs: 1_000, attempts: 2 });
    const { addedAt, ...task } = await tasks.get(id);
    assertEquals(task, { id, key: undefined, state: "delayed", data, attempts: 0, maxAttempts: 2 });
    assert(addedAt.getTime() > 0);
    await world.advance(1_100);
    assertEquals(await status(), ["waiting", 0]);
    const { started, handler } = gated();
    tasks.work(handler);
    await world.advance(100);
    world.crash("c");
    assertEquals(await status(), ["active", 1]);
    await world.advance(100, started[0].fail(new Error("first")));
    assertEquals(await status(), ["delayed", 1]);
    await world.advance(5_000);
    await world.advance(100, started[1].fail(new RangeError("second")));
    const { error, failure } = await tasks.get(id);
    assertEquals(
      [await status(), error, failure.name],
      [["failed", 2], "RangeError: second", "RangeError"],
    );
    await tasks.retry(id);
    await world.advance(100);
    await world.advance(100, started[2].finish());
    assertEquals(await tasks.get(id), { id, key: undefined, state: "done" });
    await world.advance(61_000);
    assertEquals(await tasks.get(id), undefined);
  });

  it("selects by key, and searches without one", async () => {
    const { members: [a] } = await clusterOf("a");
    const tasks = queue(a, "q");
    for (const key of ["z", "m"]) await tasks.add(key, { id: "x", key });
    const dataOf = async (key) => (await tasks.get("x", key && { key }))?.data;
    assertEquals([await dataOf("z"), await dataOf(), await dataOf("other")], ["z", "m", undefined]);
    await tasks.add("none", { id: "x" });
    assertEquals(await dataOf(), "none");
    await assertRejects(() => tasks.get(7), TypeError, "'id'");
    await assertRejects(() => tasks.get("x", { keys: "z" }), TypeError, "keys");
  });
});

describe("an UnrecoverableError", () => {
  class Bounced extends UnrecoverableError {
    name = "Bounced";
  }

  it("is reported as final even if it cannot be read", () => {
    const unreadable = Object.defineProperty(new UnrecoverableError("x"), "stack", {
      get() {
        throw new Error("unreadable");
      },
    });
    const reports = [new Attempt(0, ["x", 1, 7], "", SILENT).failed(unreadable)];
    const decoded = decodeCommand(encodeCommand({ type: "report", queue: "q", reports }));
    assertEquals(decoded.reports[0][5], true);
  });

  for (const options of [{}, { thread: true }]) {
    it(`fails its task after 1 of 3 attempts with ${JSON.stringify(options)}`, async () => {
      const { world, members: [a, b] } = await clusterOf("ab", options);
      const errors = { plain: new UnrecoverableError("x"), subclass: new Bounced("x") };
      queue(b, "q").work(({ id }) => Promise.reject(errors[id] ?? new Error("x")));
      for (const id of [...Object.keys(errors), "other"]) {
        await queue(a, "q").add(0, { id, key: "k", attempts: 3, backoffMs: 0 });
      }
      await world.advance(1_000);
      const failed = await Array.fromAsync(queue(a, "q").failed());
      assertEquals(
        Object.fromEntries(failed.map((task) => [task.id, task.attempts])),
        { ...Object.fromEntries(Object.keys(errors).map((id) => [id, 1])), other: 3 },
      );
    });
  }
});
