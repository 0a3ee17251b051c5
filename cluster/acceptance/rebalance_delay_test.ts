// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assertEquals, assertThrows } from "@std/assert";
import { Cluster, gossip } from "../mod.ts";
import { ledBy, Machines } from "./_harness.ts";

describe("rebalanceDelayMs", () => {
  it("merges joins within the delay into one rebalance", async () => {
    const machines = await Machines.with("abc", { rebalanceDelayMs: 6_000 });
    const starts = () => machines.of("a").events.filter((one) => one === "rebalanceStart").length;
    for (const name of "de") {
      machines.start(name);
      await machines.advance(4_000);
    }
    assertEquals(starts(), 0);
    await machines.advance(4_000);
    assertEquals(starts(), 1);
  });

  it("does not delay rebalance() or a leave", async () => {
    const machines = await Machines.with("abcd", { rebalanceDelayMs: 600_000 });
    let done = 0;
    void machines.of("b").cluster.rebalance().then(() => done++);
    await machines.advance(2_000);
    assertEquals(machines.all.map(ledBy), [3, 3, 3, 3]);
    void machines.of("d").cluster.leave().then(() => done++);
    await machines.within(3_000, () => done === 2);
  });

  it("is rejected out of range and with gossip()", () => {
    for (
      const options of [{ rebalanceDelayMs: -1 }, { rebalanceDelayMs: 5, coordination: gossip() }]
    ) {
      assertThrows(
        () => new Cluster({ advertiseAddr: "127.0.0.1:1", ...options }),
        RangeError,
        "rebalanceDelayMs",
      );
    }
  });
});
