// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { Channels, Connection } from "../../adapters/bullmq/api/connection.ts";
import { linkTo } from "../../adapters/bullmq/api/link.ts";
import { assertRefused, clusterOf, MIB, range, usageOf } from "../../store/_harness.ts";
import { groupOf } from "../../store/core/keys.ts";
import { runtimeOf } from "../../store/wal/_harness.ts";
import { needs } from "../../tests/_needs.ts";
import { assertLargeJobs } from "./_harness_large.ts";
import { encodeFrame, writeBackup } from "./format.ts";

const blobOf = (member, options) => new Response(member.backup(options)).blob();

function callsOf(member) {
  const connection = new Connection(new Channels(linkTo(member)), false, () => {});
  return (...command) => connection.call("bull:q", ...command);
}

describe("a backup of much data", needs("env", "read", "sys"), () => {
  it("from release 0.5.0, with jobs above 16 MiB, is restored and written again", async () => {
    const file = readFileSync(new URL("testdata/large_jobs.gz", import.meta.url));
    const [{ members: [a, b] }, { members: [x] }] = [await clusterOf("ab"), await clusterOf("x")];
    let restored, saved;
    const follower = a.isLeader("bullmq") ? b : a;
    await follower.restore(new Blob([file]).stream(), { onProgress: (one) => restored = one });
    const again = await blobOf(follower, { onProgress: (one) => saved = one });
    assertEquals(saved.entries, restored.entries);
    await x.restore(again.stream());
    await assertLargeJobs(callsOf(x));
  });

  it("is restored beyond the budget, while it takes less than half of the memory", async () => {
    const { members: [a] } = await clusterOf("a");
    const page = "x".repeat(100_000);
    await Promise.all(range(100).map((i) => a.store(`s${i % 2}`).set(`${i}`, page)));
    await a.store("cache", { evict: "lru" }).set("k", page);
    const backup = await blobOf(a);
    const { world, members } = await clusterOf("xyz", { maxDataBytes: 2 * MIB });
    const [x, , z] = members;
    // Any replica can be the one that is too small.
    runtimeOf(z).data.budget.processLimitBytes = () => 8 * MIB;
    await assertRefused(x.restore(backup.stream()), "full", "half of its memory");
    runtimeOf(z).data.budget.processLimitBytes = () => 20 * MIB;
    await world.advance(1_000);
    await x.restore(backup.stream());
    await world.advance(1_000);
    for (const member of members) assert(usageOf(member).pinnedBytes > 100 * page.length);
    assertEquals(await z.store("s1").get("99"), page);
    await assertRefused(z.store("s1").set("more", page), "full");
  });

  it("is restored with more than 24 MiB of the state of jobs", async () => {
    const text = JSON.stringify({ handledMs: 0, token: 1, error: "x".repeat(MIB) });
    async function* frames() {
      yield encodeFrame({ type: "policies", content: [] });
      for (const i of range(25)) {
        yield encodeFrame({ type: "entries", content: [[`${groupOf("jobs")}job ${i}`, text]] });
      }
    }
    const bytes = Buffer.concat(await Array.fromAsync(writeBackup(frames())));
    const { members: [x] } = await clusterOf("x", { partitions: 1 });
    await x.restore(new Blob([bytes]).stream());
    assert(usageOf(x).pinnedBytes > 25 * MIB);
  });
});
