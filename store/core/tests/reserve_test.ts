// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { CLAIMS, groupOf, namespaceOf, TASK_RESULTS, TASKS } from "../keys.ts";
import { describeConsumer, fitsReserve, largeConsumers } from "../reserve.ts";
import { Usage } from "../usage.ts";

/** With a budget of 1,000 bytes. */
function largeOf(namespaces, queues = {}) {
  const usage = new Usage();
  for (const [namespace, bytes] of Object.entries(namespaces)) usage.add(namespace, bytes);
  for (const [queue, bytes] of Object.entries(queues)) {
    usage.add(namespaceOf(TASKS), usage.queues.open(queue).bytes = bytes);
  }
  return largeConsumers(usage, 1_000);
}

describe("the reserve", () => {
  it("excludes each consumer of an eighth of the budget", () => {
    const object = groupOf("object", "cart", "1");
    const large = largeOf({ "a\0": 125, "b\0": 124, [namespaceOf(object)]: 200 }, {
      a: 124,
      b: 500,
    });
    assertEquals(large.map(describeConsumer), ['the store "a"', "object storage", 'the queue "b"']);
    const small = ["b\0k", "new\0k", `${CLAIMS}b\0k`, `${TASKS}a\0`, `${TASKS}bb\0k`];
    const others = ["a\0k", `${CLAIMS}a\0k`, object, `${TASKS}b\0`, `${TASK_RESULTS}b\0k`, TASKS];
    assertEquals([...small, ...others].filter((key) => fitsReserve(key, large)), small);
    assertEquals(small.filter((key) => fitsReserve(key, undefined)), []);
  });

  it("ends a fifth above the budget or the largest consumer, and at 145 % at most", () => {
    for (const [q, rest] of [[600, 600], [1_000, 200], [1_200, 200], [1_400, 50]]) {
      const isOpen = (bytes) => largeOf({ "s\0": bytes }, { q }) !== undefined;
      assertEquals([isOpen(rest - 1), isOpen(rest)], [true, false], `${q}`);
    }
  });
});
