// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { ClusterError } from "../../../mod.ts";
import { clusterOf, MIB, range, usageOf } from "../../../store/_harness.ts";
import { objects, type Self } from "../mod.ts";

const log = (self: Self) => ({
  fill: (count, length) => range(count).forEach(() => self.storage.append("x".repeat(length))),
  compact: () => (self.storage.clear(), self.storage.set("snapshot", "all")),
  touch: () => (self.storage.set("snapshot", "new"), self.alarm("sweep", new Date(0))),
  alarm: () => self.destroy(),
  values: () => [...self.storage.entries()].map(([, value]) => value),
});

async function logsOf(names: string, maxDataBytes?: number) {
  const { world, members } = await clusterOf(names, { maxDataBytes });
  const [logs] = members.map((member) => objects(member, "log", log, { storage: true }));
  return { world, logs, shareOf: () => usageOf(members[0]).pinnedBytes / maxDataBytes };
}

/** The most that an object with the longest escaped key can have in a change of 24 MiB is 4,080. */
const ESCAPED_KEY = "\x01".repeat(1_024);

describe("objects and the memory budget", () => {
  it("a full member compacts an object, and stores and runs the alarm that deletes it", async () => {
    const { world, logs } = await logsOf("a", MIB);
    const one = logs.get("one");
    await one.fill(10, 1_000);
    await logs.get("large").fill(2, 0.53 * MIB);
    await assertRejects(() => one.fill(1, 1), ClusterError, "is full");
    await one.compact();
    assertEquals(await one.values(), ["all"]);
    await one.touch();
    await world.advance(1_000);
    assertEquals(await one.values(), []);
  });

  it("an object stores again as soon as another has freed the memory", async () => {
    const { world, logs } = await logsOf("a", MIB);
    const [one, large] = [logs.get("one"), logs.get("large")];
    await one.fill(1, 1);
    await large.fill(2, 0.53 * MIB);
    await world.advance(1_000);
    await large.compact();
    await one.fill(1, 2);
    assertEquals(await one.values(), ["x", "xx"]);
  });

  it("a turn that would take a member beyond 145 % is refused whole", async () => {
    const { logs } = await logsOf("a", MIB);
    await assertRejects(() => logs.get("one").fill(16, 100_000), ClusterError, "rejected");
    assertEquals(await logs.get("one").values(), []);
  });

  it("writes of many objects at once stay within 145 %", async () => {
    const { logs, shareOf } = await logsOf("abc", MIB);
    const all = range(60).map((i) => logs.get(`${i}`));
    await Promise.all(all.map((one) => one.values()));
    await Promise.allSettled(all.map((one) => one.fill(1, 100_000)));
    assert(shareOf() > 0.5 && shareOf() < 1.45, `${shareOf()}`);
  });

  it("an object whose keys take more than 24 MiB can be cleared", async () => {
    const one = (await logsOf("a")).logs.get(ESCAPED_KEY);
    for (const _ of range(2)) await one.fill(2_045, 0);
    await one.compact();
    assertEquals(await one.values(), ["all"]);
  });

  it("a full member compacts a large object, and soon has its memory back", async () => {
    const { world, logs, shareOf } = await logsOf("a", MIB);
    const one = logs.get("one");
    await one.fill(5_000, 50);
    await assertRejects(() => one.fill(1, 1), ClusterError, "is full");
    await one.compact();
    assertEquals(await one.values(), ["all"]);
    await world.advance(2_000);
    assert(shareOf() < 0.05, `${shareOf()}`);
  });
});
