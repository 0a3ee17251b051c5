// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Machines } from "../../acceptance/_harness.ts";
import { runtimeOf } from "../wal/_harness.ts";
import { SESSION } from "../wire/methods.ts";

/** Two holders of one entry; `a` has the only vote. */
async function pair() {
  const machines = await Machines.with("ab", { partitions: 1 });
  const within = async <T>(ms: number, promise: Promise<T>) => {
    let isOver = false;
    const ended = promise.finally(() => isOver = true);
    await machines.within(ms, () => isOver);
    return await ended;
  };
  const store = (name: string) => machines.of(name).cluster.store<number>("numbers");
  await within(1_000, store("a").set("key", 1));
  return {
    machines,
    closeWithin: (ms: number) => within(ms, machines.of("a").cluster.close()),
    read: () => within(10_000, store("b").get("key")),
  };
}

describe("a member that leaves with stored data", () => {
  it("gives it to a holder of whose restart the table does not know yet", async () => {
    const { machines, closeWithin, read } = await pair();
    machines.kill("b");
    machines.start("b");
    await closeWithin(6_000);
    assertEquals(await read(), 1);
    assertEquals(machines.of("b").events.includes("partitionLost"), false);
  });

  it("does not wait for a lease where the holders answer", async () => {
    const { closeWithin, read } = await pair();
    await closeWithin(1_000);
    assertEquals(await read(), 1);
  });

  it("waits for a dead holder only until its session is over", async () => {
    const { machines, closeWithin } = await pair();
    machines.kill("b");
    await closeWithin(4_000);
  });

  it("trusts a holder that does not answer, and keeps its session for three leases", async () => {
    const { machines, closeWithin, read } = await pair();
    runtimeOf(machines.of("b").cluster).rpc.serve(SESSION, () => new Promise(() => {}));
    await closeWithin(9_000);
    assertEquals(await read(), 1);
  });
});
