// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { Cluster, raft } from "../../../mod.ts";
import { needs } from "../../../../tests/_needs.ts";
import { Members, SLOW } from "./_harness.ts";
import { once } from "../mod.ts";

/** A job for 00:00:30 and 00:02:30 that its only member has disposed of before the first. */
async function disposed() {
  const members = await Members.of("abc", 1);
  const [leader, worker, third] = members.around("x");
  const minutes: number[] = [];
  const declare = (cluster: Cluster) =>
    once(cluster, "x", "30 0,2 * * * *", ({ due }) => minutes.push(due.getUTCMinutes()));
  const job = declare(worker);
  await members.world.advance(500);
  job[Symbol.dispose]();
  await members.world.advance(500);
  const nextRunOn = async (cluster: Cluster) => {
    await members.world.advance(30_000);
    declare(cluster);
    await members.until(() => minutes.length, 150_000);
    return minutes[0];
  };
  return { members, leader, worker, third, nextRunOn };
}

describe("a job that is declared again", () => {
  it("waits for its next time", SLOW, async () => {
    const { worker, nextRunOn } = await disposed();
    assertEquals(await nextRunOn(worker), 2);
  });

  it("waits on another member and under another leader", SLOW, async () => {
    const { members, leader, third, nextRunOn } = await disposed();
    members.crash(leader);
    assertEquals(await nextRunOn(third), 2);
  });

  it("waits after a restart that came long after the disposal", SLOW, async () => {
    const { members, worker, third, nextRunOn } = await disposed();
    await members.world.advance(61_000);
    await members.finish(worker.close());
    assertEquals(await nextRunOn(third), 2);
  });

  it("makes up for the run if the disposal was part of a shutdown", SLOW, async () => {
    const { members, worker, third, nextRunOn } = await disposed();
    await members.finish(worker.close());
    await members.world.advance(40_000);
    assertEquals(await nextRunOn(third), 0);
  });

  it("makes up for nothing when a rollout changes the schedule", SLOW, async () => {
    const members = await Members.of("ab", 1);
    const [old, young] = members.all;
    const minutes: number[] = [];
    once(old!, "x", "0 3 * * *", () => {});
    await members.world.advance(35_000);
    once(young!, "x", "30 * * * * *", ({ due }) => minutes.push(due.getUTCMinutes()));
    await members.until(() => minutes.length);
    assertEquals(minutes, [1]);
  });

  it("runs only on members that declared the newest schedule", SLOW, async () => {
    const members = await Members.of("abc", 1);
    const runs: string[] = [];
    const names = [..."uvwxyz"];
    for (const cluster of members.all) {
      for (const name of names) once(cluster, name, "0 3 * * *", () => runs.push("old"));
    }
    const canary = await members.join("d", 1);
    for (const name of names) once(canary, name, "* * * * * *", () => runs.push(name));
    await members.until(() => runs.length >= 18);
    assertEquals(new Set(runs), new Set(names));
  });
});

describe("jobs and persistence", needs("net", "read", "write", "env", "sys"), () => {
  for (const [persists, expected] of [[false, ["first"]], [true, []]] as const) {
    it(persists ? "no warning with 'dir'" : "one warning names 'dir'", SLOW, async () => {
      const dir = await mkdtemp(join(tmpdir(), "jobs-"));
      const names: unknown[] = [];
      try {
        await using cluster = await Cluster.join({
          listen: "127.0.0.1:0",
          partitions: 1,
          coordination: raft(persists ? { dir } : {}),
          logger: {
            debug() {},
            info() {},
            error() {},
            warn: (message, fields) => /^jobs.*'dir'/.test(message) && names.push(fields?.name),
          },
        });
        once(cluster, "skips", "@yearly", () => {}, { missed: "skip" });
        once(cluster, "first", "@yearly", () => {});
        await once(cluster, "second", "@yearly", () => {}).stats();
      } finally {
        await rm(dir, { recursive: true });
      }
      assertEquals(names, [...expected]);
    });
  }
});
