// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { KeyQueues } from "./key_queues.ts";

describe("a key with uncommitted changes", () => {
  it("extends the turn of an update, but not the wait for a claim that is being renewed", () => {
    const queues = new KeyQueues();
    for (const [key, owner] of [["update", ["a", 1, 1]], ["claim", undefined]]) {
      queues.reserve(key, owner, 100, 0);
      queues.enqueue(key, `behind the ${key}`);
    }
    assertEquals(queues.expire(99, () => true), []);
    assertEquals(queues.expire(100, () => true), ["behind the claim"]);
    assertEquals(queues.expire(199, () => false), []);
    assertEquals(queues.expire(200, () => false), ["behind the update"]);
  });
});
