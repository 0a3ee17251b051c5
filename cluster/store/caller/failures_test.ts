// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { DATABASE_PROBLEM } from "../../coordination/peer_monitor.ts";
import { clusterOf } from "../_harness.ts";
import { runtimeOf } from "../wal/_harness.ts";
import { causeOfStall, failureOf } from "./failures.ts";

describe("a call that times out", () => {
  it("blames the database only while its leader reports that, whatever the words", async () => {
    const { world, members } = await clusterOf("ab", { partitions: 1 });
    const { monitor } = runtimeOf(members.find((member) => member.isLeader("")));
    const call = { partition: 0, operation: { type: "set" }, attempts: 1, startedMs: 0 };
    const expect = async (reason) => {
      await world.advance(3_000);
      assertEquals(
        members.map((one) => failureOf(call, 0, (id) => causeOfStall(runtimeOf(one), id)).reason),
        [reason, reason],
      );
    };
    monitor.raise("hung job", 'runs of "vacuum PostgreSQL" are skipped');
    await expect("timeout");
    monitor.raise(DATABASE_PROBLEM, "writes wait, as the disk is full", 3_500);
    await expect("databaseUnavailable");
    await expect("timeout");
  });
});
