// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { ClusterError } from "../../coordination/errors.ts";
import { DeclaredPolicies } from "./policies.ts";
import { queueCalls } from "./queue_calls.ts";

const NOT_SERVED = new ClusterError("upgradePending", "Cannot finish the call to the cluster");
const DONE = '["done","7"]';

/** Opens handles of a queue whose members give these responses, in order. */
function queuesWith(...responses) {
  const session = {
    context: { settings: { timeoutMs: 250 } },
    request() {
      const value = responses.shift();
      return value instanceof Error ? Promise.reject(value) : Promise.resolve({ value });
    },
  };
  return () => queueCalls(session, new DeclaredPolicies(session), "mail");
}

describe("a client's result()", () => {
  it("outlasts a deploy that begins before its first response", async () => {
    const queue = queuesWith("", NOT_SERVED, NOT_SERVED, DONE);
    assertEquals(await queue().result(await queue().add(1)), 7);
  });

  it("outlasts a deploy that begins later", async () => {
    assertEquals(await queuesWith('["pending"]', NOT_SERVED, NOT_SERVED, DONE)().result("id"), 7);
  });

  it("rejects if no member has ever served the client, after a call's timeout", async () => {
    assertEquals(await queuesWith(NOT_SERVED, DONE)().result("id"), 7);
    await assertRejects(
      () => queuesWith(NOT_SERVED, NOT_SERVED, DONE)().result("id"),
      ClusterError,
    );
  });

  it("rejects at a protocol level that has adds but no results", async () => {
    const queue = queuesWith("", new ClusterError("upgradePending", "needs level 3"), DONE)();
    const id = await queue.add(1);
    await assertRejects(() => queue.result(id), ClusterError, "level 3");
  });
});
