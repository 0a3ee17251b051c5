// @ts-nocheck: test code
import { assert } from "@std/assert";
import { describe, it } from "node:test";
import { clusterOf, range } from "../_harness.ts";
import { runtimeOf } from "../wal/_harness.ts";

/** Times the transfer of a partition. Appends take `beforeMs` until it starts, and `duringMs` then. */
async function transferMs({ hasWrites = true, beforeMs = 0, duringMs = 0 }) {
  const { world, join, members } = await clusterOf("ab", { partitions: 1 });
  const leader = members.find((member) => member.leader("key").self);
  const store = leader.store("s");
  await Promise.all(range(800).map((i) => store.set(`${i}`, "x".repeat(10_000))));
  const { clock, data: { peers, transfers } } = runtimeOf(leader);
  const { replicate } = peers;
  const chunksMs = [];
  peers.replicate = (addr, request, callback) => {
    const { type, inSync, entries } = request.body;
    if (type === "chunk") chunksMs.push(clock.now());
    const appendMs = transfers.size > 0 ? duringMs : beforeMs;
    const delayMs = type === "chunk" ? entries.length / 4 : inSync ? appendMs : 0;
    clock.setTimer(delayMs, () => replicate(addr, request, callback));
  };
  const calls = [];
  for (let step = 0; leader.replicas("key").length < 3; step++) {
    assert(step < 400, "the member gets its replica");
    if (step === 40) calls.push(join("c"));
    if (hasWrites) calls.push(store.set("key", step));
    await world.advance(50);
  }
  await Promise.all(calls);
  return chunksMs.at(-1) - chunksMs[0];
}

describe("a transfer to a nearby member", () => {
  const cases = [
    ["keeps its speed beside writes that it does not delay", {}, (ratio) => ratio < 1.1],
    [
      "keeps its speed beside writes that are always slow",
      { beforeMs: 40, duringMs: 40 },
      (ratio) => ratio < 1.1,
    ],
    ["yields to writes that it delays", { duringMs: 40 }, (ratio) => ratio > 2],
  ];
  for (const [name, delays, holds] of cases) {
    it(name, async () => {
      const ratio = await transferMs(delays) / await transferMs({ hasWrites: false });
      assert(holds(ratio), `it took ${ratio} times as long as without writes`);
    });
  }
});
