// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { HookQueue, MAX_CONCURRENT_HOOKS } from "./hook_queue.ts";

const task = (key: string) => ({ key });

describe("HookQueue", () => {
  it("runs one hook at a time per partition, and keeps only the latest pending task", () => {
    const queue = new HookQueue();
    queue.want(1, task("a"));
    assertEquals(queue.next(0), [{ type: "call", partition: 1, task: task("a") }]);
    assertEquals(queue.want(1, task("b")), [{ type: "abort", partition: 1 }]);
    assertEquals(queue.want(1, task("c")), []);
    assertEquals(queue.next(0), []);
    assertEquals(queue.ended(1, true, 0), []); // nobody wants to know any more
    assertEquals(queue.next(0), [{ type: "call", partition: 1, task: task("c") }]);
    assertEquals(queue.ended(1, true, 0), [{ type: "done", partition: 1, task: task("c") }]);
    assertEquals(queue.size, 0);
  });

  it("retries a failed hook with backoff", () => {
    const queue = new HookQueue();
    queue.want(1, task("a"));
    let now = 0;
    const waits = Array.from({ length: 8 }, () => {
      assertEquals(queue.next(now).length, 1);
      queue.ended(1, false, now);
      const { deadline } = queue;
      assertEquals(queue.next(deadline - 1), []);
      const wait = deadline - now;
      now = deadline;
      return wait;
    });
    assertEquals(waits, [1_000, 2_000, 4_000, 8_000, 16_000, 32_000, 60_000, 60_000]);
  });

  it("a running task continues when it is requested again", () => {
    const queue = new HookQueue();
    queue.want(1, task("a"));
    queue.next(0);
    queue.want(1, task("b"));
    assertEquals(queue.want(1, task("a")), []);
    assertEquals(queue.ended(1, true, 0), [{ type: "done", partition: 1, task: task("a") }]);
  });

  it(`runs ${MAX_CONCURRENT_HOOKS} at once, and the others in their order`, () => {
    const queue = new HookQueue();
    for (let partition = 0; partition < 60; partition++) queue.want(partition, task("a"));
    assertEquals(queue.next(0).length, MAX_CONCURRENT_HOOKS);
    assertEquals(queue.next(0), []);
    queue.ended(7, true, 0);
    assertEquals(queue.next(0).map(({ partition }) => partition), [50]);
  });
});
