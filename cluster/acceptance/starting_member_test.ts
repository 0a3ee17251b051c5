// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { ClusterError } from "../mod.ts";
import { addrOf, Machines } from "./_harness.ts";

const bytesOf = async (cluster) => await new Response(cluster.backup()).bytes();

describe("a member that has no state yet", () => {
  for (const thread of [false, true]) {
    it(`refuses to back up and to restore, and harms no data (thread: ${thread})`, async () => {
      const machines = await Machines.with("abc", { disk: true, thread });
      const { time } = machines;
      await time.during(machines.of("a").cluster.store("s").set("key", 1));
      const backup = await time.during(bytesOf(machines.of("a").cluster));
      machines.kill("abc");
      const { cluster, started } = machines.start("a");
      await machines.advance(2_000);
      for (
        const call of [() => bytesOf(cluster), () => cluster.restore(new Blob([backup]).stream())]
      ) {
        const { reason } = await assertRejects(() => time.during(call()), Error, "still starting");
        assertEquals(reason, "noMajority");
      }
      machines.start("b");
      await time.during(started);
      assertEquals(await time.during(cluster.store("s").get("key")), 1);
    });
  }
});

describe("a member whose list of peers is invalid", () => {
  const skipping = (valid) => ({
    seeds: [],
    minClusterSize: 1,
    discovery: {
      source: "file",
      discover({ onFailure }) {
        onFailure({ source: "file", error: new TypeError("line 1 is wrong"), isInvalid: true });
        return Promise.resolve([...valid].map(addrOf));
      },
    },
  });

  it("fails to start instead of bootstrapping, but joins through a valid entry", async () => {
    const machines = await Machines.with("a");
    const { started } = machines.start("b", skipping("b"));
    await assertRejects(() => machines.time.during(started), ClusterError, "line 1 is wrong");
    await machines.time.during(machines.start("c", skipping("ac")).started);
  });
});
