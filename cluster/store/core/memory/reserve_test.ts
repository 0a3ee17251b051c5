// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { describeConsumer } from "./consumers.ts";
import { BULLMQ_NAMESPACE, CLAIMS, groupOf, namespaceOf, TASK_RESULTS, TASKS } from "../keys.ts";
import { fitsReserve, largeConsumers, managedPressuresOf } from "./reserve.ts";
import { PORTIONS, THRESHOLDS } from "./thresholds.ts";
import { Usage } from "./usage.ts";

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
    const large = largeOf(
      { "a\0": 125, "b\0": 124, [namespaceOf(object)]: 200 },
      { a: 124, b: 500 },
    );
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

  it("has the same end in both tables of thresholds", () => {
    assertEquals(THRESHOLDS.full + PORTIONS.reserve, THRESHOLDS.reserveEnd);
  });

  it("reaches to 145 % while BullMQ is large", () => {
    const isOpen = (bullmq, total) =>
      largeOf({ [BULLMQ_NAMESPACE]: bullmq, "a\0": 600, "b\0": total - 600 - bullmq }) !==
      undefined;
    assertEquals(
      [isOpen(124, 1_200), isOpen(125, 1_449), isOpen(125, 1_450)],
      [false, true, false],
    );
  });

  it("excludes BullMQ's large queues, and its small ones once they crowd it together", () => {
    const pressureOf = (totalBytes, queues) => {
      const usage = new Usage();
      usage.managed(BULLMQ_NAMESPACE).replicas = 1;
      usage.add(BULLMQ_NAMESPACE, totalBytes);
      for (const [queue, bytes] of Object.entries(queues)) {
        usage.managed(BULLMQ_NAMESPACE).queues.open(queue).bytes = bytes;
      }
      return managedPressuresOf(usage, 1_000)?.bullmq;
    };
    assertEquals(
      [pressureOf(749, { a: 700 }), pressureOf(750, { a: 125, b: 124, c: 400 })],
      [undefined, { share: 0.75, large: ["c", "a"], isCrowded: false }],
    );
    const small = { a: 100, b: 25 }, mixed = { ...small, large: 500 };
    const cases = [
      [1_199, small],
      [1_200, small],
      [1_349, mixed],
      [1_350, mixed],
      [1_400, {
        a: 124,
      }],
    ];
    assertEquals(cases.map((one) => pressureOf(...one).isCrowded), [
      false,
      true,
      false,
      true,
      false,
    ]);
  });
});
