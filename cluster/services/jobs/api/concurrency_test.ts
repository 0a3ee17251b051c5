// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { Cluster, memory } from "../../../mod.ts";
import { elapse, Members } from "./_harness.ts";
import { elect, once } from "../mod.ts";

const range = (length) => Array.from({ length }, (_, index) => index);

async function membersOf(names, options) {
  const members = new Members(options);
  for (const name of names) await members.join(name);
  await members.world.advance(10_000);
  return members;
}

describe("jobConcurrency", () => {
  it("starts the longest overdue run of all partitions, whose timeout begins then", async () => {
    const members = await membersOf("a", { jobConcurrency: 1 }), [a] = members.all, ended = [];
    const jobs = [0, 5, 2, 4, 1, 3].map((second) =>
      once(a, `j${second}`, `${second} 1 * * * *`, async ({ due }) => {
        await elapse(a, 10_000);
        ended.push(due.getUTCSeconds());
      }, { timeoutMs: 11_000, missed: "skip" })
    );
    await members.until(() => ended.length === 1, 120_000);
    await members.world.advance(25_000);
    assertEquals(ended.length, 3);
    await members.world.advance(30_000);
    assertEquals(ended, range(6));
    for (const job of jobs) assertEquals((await members.finish(job.stats())).done, 1);
  });

  it("loses no waiting run with the member that would have run it", async () => {
    const members = await membersOf("abc", { jobConcurrency: 1 }), started = [];
    const [victim] = members.around("j0");
    const names = range(200).map((i) => `j${i}`).filter((one) => victim.isLeader(one)).slice(0, 9);
    for (const member of members.all) {
      for (const name of names) {
        once(member, name, "0 1 * * * *", () => (started.push(name), elapse(member, 1_000)), {
          missed: "skip",
        });
      }
    }
    await members.until(() => started.length === 8, 120_000);
    members.crash(victim);
    await members.world.advance(20_000);
    assertEquals(started.toSorted(), names.toSorted());
  });

  it("frees the place of a run after ten minutes", async () => {
    const members = await membersOf("a", { jobConcurrency: 1 }), [a] = members.all;
    let started = 0;
    for (const name of "xy") once(a, name, "0 1 * * * *", () => new Promise(() => started++));
    await members.until(() => started === 1, 120_000);
    await members.world.advance(599_000);
    assertEquals(started, 1);
    await members.world.advance(2_000);
    assertEquals(started, 2);
  });

  it("starts no waiting run of a job that was disposed of", async () => {
    const members = await membersOf("a", { jobConcurrency: 1 }), [a] = members.all, started = [];
    const jobs = range(3).map((i) =>
      once(a, `j${i}`, `${i} 1 * * * *`, () => (started.push(i), elapse(a, 5_000)))
    );
    await members.until(() => started.length === 1, 120_000);
    await members.world.advance(3_000);
    jobs[1][Symbol.dispose]();
    await members.world.advance(20_000);
    assertEquals([started, members.logged], [[0, 2], []]);
  });

  it("is an integer from 1, or Infinity for no bound", async () => {
    for (const jobConcurrency of [0, 1.5, NaN, "2"]) {
      const options = { coordination: memory(), jobConcurrency };
      await assertRejects(() => Cluster.join(options), Error, "jobConcurrency");
    }
    for (const thread of [false, true]) {
      const coordination = memory();
      const a = await Cluster.join({
        coordination,
        thread,
        jobConcurrency: Infinity,
        logger: false,
      });
      let started = 0;
      for (const i of range(300)) once(a, `j${i}`, "* * * * *", () => new Promise(() => started++));
      await coordination.advance(61_000);
      assertEquals(started, 300);
    }
  });
});

describe("a singleton that waits for its start", () => {
  it("never starts once it is disposed of, and holds up no other", async () => {
    const members = await Members.of("a"), [a] = members.all, started = new Set();
    const all = range(1_000).map((i) => elect(a, `s${i}`, () => void started.add(i)));
    await members.until(() => started.size > 0);
    const waiting = range(1_000).filter((i) => !started.has(i));
    assertEquals(waiting.length, 750);
    for (const i of waiting.slice(10)) all[i][Symbol.dispose]();
    await members.world.advance(300);
    assertEquals(started.size, 260);
  });
});
