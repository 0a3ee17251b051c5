// @ts-nocheck: test code
import { assertAlmostEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { UnreachableError } from "../../../transport/transport.ts";
import { RESET_AFTER_MS } from "./conn.ts";
import { SimNetwork } from "./network.ts";
import { SimProcess } from "./process.ts";
import { VirtualTime } from "./virtual_time.ts";

function dialDuringPartition(healMs: number) {
  const time = new VirtualTime();
  const network = new SimNetwork(time, () => 0);
  network.reaches = () => time.nowMs >= healMs;
  network.transport("b:1", new SimProcess(time)).serve({ packet() {}, connection() {} });
  const dialled = time.during(network.transport("a:1", new SimProcess(time)).dial("b:1"));
  return { time, dialled };
}

describe("a dial during a network partition", () => {
  it("is retransmitted with exponential backoff, like a SYN", async () => {
    for (const [healMs, connectedMs] of [[10, 1_000], [1_500, 3_000], [4_000, 7_000]]) {
      const { time, dialled } = dialDuringPartition(healMs);
      await dialled;
      assertAlmostEquals(time.nowMs, connectedMs, 1);
    }
  });

  it("fails if the partition lasts", async () => {
    const { time, dialled } = dialDuringPartition(Infinity);
    await assertRejects(() => dialled, UnreachableError);
    assertAlmostEquals(time.nowMs, RESET_AFTER_MS, 1);
  });
});
