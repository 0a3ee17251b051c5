// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assertEquals } from "@std/assert";
import { Cluster, memory } from "../mod.ts";

/** Five members that all hold a key, of which three crash. `told` hears the logs of the other two from then on. */
async function afterLostMajority(told: (name: string, line: string) => void) {
  const coordination = memory();
  const members = new Map<string, Cluster>();
  let isLost = false;
  for (const name of "abcde") {
    const info = (line: string) => isLost ? told(name, line) : undefined;
    const logger = { debug() {}, info, warn() {}, error() {} };
    const options = { name, coordination, logger, partitions: 2, replicas: 5, minReplicas: 1 };
    members.set(name, await Cluster.join({ ...options, evictAfterMs: 10_000 }));
  }
  await coordination.advance(5_000);
  await members.get("a")!.store("kept").set("key", 1);
  await members.get("a")!.setting("flag").set(2);
  await coordination.advance(1_000);
  for (const name of "cde") coordination.crash(name);
  isLost = true;
  return { coordination, members };
}

describe("after a lost majority", () => {
  it("data and settings survive a crash of the re-bootstrapping member before it replicates", async () => {
    let last: string | undefined;
    const { coordination, members } = await afterLostMajority((name, line) => {
      if (line !== "joined a cluster" || last !== undefined) return;
      last = name;
      coordination.crash(name === "a" ? "b" : "a");
    });
    await coordination.advance(40_000);
    const member = members.get(last!)!;
    assertEquals([member.setting("flag").value, await member.store("kept").get("key")], [2, 1]);
  });

  it("a transfer waits while no member may lead", async () => {
    let bootstrapper: string | undefined;
    const { coordination, members } = await afterLostMajority((name, line) => {
      if (line === "bootstrapped a cluster") bootstrapper = name;
    });
    for (let i = 0; i < 200 && bootstrapper === undefined; i++) await coordination.advance(100);
    const member = members.get(bootstrapper!)!;
    const { version } = member;
    assertEquals(member.leader("key"), undefined);
    await member.transferLeadership("key", bootstrapper!);
    assertEquals([member.leader("key")?.name, member.version - version < 50], [bootstrapper, true]);
  });
});
