// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { ABSENT } from "../core/operation.ts";
import { StoreStats } from "../stats.ts";
import { StoreOperations } from "./operations.ts";

const FOUND = { ...ABSENT, text: '"old"', position: 5 };

/** Starts an update with a TTL of 7 ms, whose function gives these results in turn. */
function update(...results) {
  const call = { openWrites: 0, keyCalls: {} };
  const run = (_, operation, __, handle) => Object.assign(call, { operation, handle });
  new StoreOperations({
    data: { stats: new StoreStats() },
    state: {},
    local: { leaseMs: 1_000 },
    clock: { now: () => 0 },
    requests: { run },
    components: { find() {} },
  }).update("s", 0, "k", () => results.shift(), 7);
  const respond = (result) => {
    call.handle(result, call);
    const { type, text, argument, ttlMs } = call.operation;
    return [type, text, argument, ttlMs];
  };
  return { call, respond };
}

describe("an update whose write has met another", () => {
  it("does not keep the TTL of its function's earlier result", () => {
    const { respond } = update({ text: "1", ttlMs: 500 }, { text: "2" });
    assertEquals(respond(FOUND), ["swapWithTtl", "1", 5, 500]);
    assertEquals(respond(ABSENT)[0], "reserve");
    assertEquals(respond(ABSENT), ["swap", "2", 0, 7]);
  });

  it("declines through the log if an earlier attempt may still take effect", () => {
    const { call, respond } = update({ text: "1" }, {});
    respond(ABSENT);
    call.openWrites = 1;
    respond(FOUND);
    assertEquals(respond(FOUND), ["swap", '"old"', 5, 7]);
  });
});
