// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { Channels, Connection } from "../../services/bullmq/api/connection.ts";
import { linkTo } from "../../services/bullmq/api/link.ts";
import { assertRefused, clusterOf, MIB, range, usageOf } from "../../store/_harness.ts";
import { groupOf } from "../../store/core/keys.ts";
import { runtimeOf } from "../../store/wal/_harness.ts";
import { needs } from "../../../tests/_needs.ts";
import { assertLargeJobs } from "./_harness_large.ts";
import { encodeFrame, writeBackup } from "./format.ts";

const blobOf = (member, options) => new Response(member.backup(options)).blob();

async function backupOf(entries) {
  const frames = entries.map((entry) => ({ type: "entries", content: [entry] }));
  const chunks = writeBackup([{ type: "policies", content: [] }, ...frames].map(encodeFrame));
  return new Blob(await Array.fromAsync(chunks)).stream();
}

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

  for (const lost of ["request", "response"]) {
    it(`sends a large entry again only if it is missing, after a lost ${lost}`, async () => {
      const { members } = await clusterOf("xy", { partitions: 1 });
      const follower = members.find((one) => !one.isLeader("k"));
      const { rpc } = runtimeOf(follower);
      const request = rpc.request.bind(rpc);
      let sent = 0;
      rpc.request = async (addr, method, body) => {
        if (body?.entries?.length !== 1 || ++sent > 1) return await request(addr, method, body);
        if (lost === "response") await request(addr, method, body);
        throw new Error("it is lost");
      };
      await follower.restore(await backupOf([["s\0k", JSON.stringify("x".repeat(3 * MIB))]]));
      assertEquals(sent, lost === "request" ? 2 : 1);
      assertEquals((await follower.store("s").get("k")).length, 3 * MIB);
    });
  }

  it("is restored with more than 24 MiB of the state of jobs", async () => {
    const text = JSON.stringify({ handledMs: 0, token: 1, error: "x".repeat(MIB) });
    const { members: [x] } = await clusterOf("x", { partitions: 1 });
    await x.restore(await backupOf(range(25).map((i) => [`${groupOf("jobs")}job ${i}`, text])));
    assert(usageOf(x).pinnedBytes > 25 * MIB);
  });
});
