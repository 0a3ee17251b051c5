import { assertEquals } from "@std/assert";
import { it } from "node:test";
import { newReplica } from "../core/_harness.ts";
import { transferSnapshot } from "./snapshot_transfer.ts";

for (const isThrottled of [true, false]) {
  it(`a snapshot transfer ${isThrottled ? "pauses between small chunks while it is throttled" : "sends large chunks without a pause"}`, async () => {
    const replica = newReplica();
    for (let i = 0; i < 100; i++) replica.entries.apply(`s\0${i}`, "x".repeat(4_000), 1);
    let [chunks, pauses] = [0, 0];
    await transferSnapshot(replica, { type: "snapshot", to: "b#1", snapshot: [1, 1] }, {
      clock: { now: () => chunks, setTimer: (_, fire) => (pauses++, fire(), () => {}) },
      shouldThrottle: () => isThrottled,
      send: ({ type }) => Promise.resolve(void (type === "chunk" && chunks++)),
    });
    assertEquals([chunks > 2, pauses], [isThrottled, isThrottled ? chunks - 1 : 0]);
  });
}
