// @ts-nocheck: test code
import { assert, assertEquals, assertThrows } from "@std/assert";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { engineInternalsOf } from "../../../member/internals.ts";
import { Cluster, ClusterError, gossip, raft } from "../../../mod.ts";
import { freePorts } from "../../../../tests/_free_ports.ts";
import { needs } from "../../../../tests/_needs.ts";
import { elapse, Members, SLOW } from "./_harness.ts";
import { type Job, type JobRun, once } from "../mod.ts";

const EACH_SECOND = "* * * * * *";
const gapsOf = (dues: readonly number[]) => dues.slice(1).map((due, i) => due - dues[i]!);

describe("once()", () => {
  it("ten minutes with kills: no run twice, each missing one counted", SLOW, async () => {
    const members = await Members.of("abcde");
    const dues: number[] = [];
    let job!: Job;
    const declare = (cluster: Cluster) =>
      job = once(cluster, "tick", EACH_SECOND, async ({ due }) => {
        dues.push(+due);
        await elapse(cluster, 500);
      });
    members.all.forEach(declare);
    for (let kill = 0; kill < 12; kill++) {
      await members.world.advance(40_130);
      const victim = members.around("tick")[kill % 3 === 2 ? 1 : 0];
      members.crash(victim);
      await members.world.advance(10_000);
      declare(await members.join(victim.self.name));
    }
    const before = dues.length;
    await members.until(() => dues.length > before + 2);
    const { done, lost, missed, skipped, running } = await members.finish(job.stats());
    assert(gapsOf(dues).every((ms) => ms > 0));
    assert(done > 530 && lost > 0 && missed === 0, `${done} ${lost} ${missed}`);
    assertEquals(done + lost + running, dues.length);
    assertEquals(missed + skipped, (dues.at(-1)! - dues[0]!) / 1_000 + 1 - dues.length);
  });

  it("with retry a run finishes, with one due and a growing attempt", SLOW, async () => {
    const members = await Members.of("abcde");
    const runs: (JobRun & { readonly cluster: Cluster })[] = [];
    const finished: number[] = [];
    for (const cluster of members.all) {
      once(cluster, "bill", "30 * * * * *", async (run) => {
        runs.push({ ...run, cluster });
        await elapse(cluster, 5_000);
        finished.push(run.attempt);
      }, { retry: true });
    }
    for (const at of [0, 1]) {
      await members.until(() => runs[at]);
      members.crash(runs[at]!.cluster);
    }
    await members.until(() => finished.length);
    assertEquals([runs.map(({ attempt }) => attempt), finished], [[1, 2, 3], [3]]);
    assertEquals(gapsOf(runs.map(({ due }) => +due)), [0, 0]);
    assert(gapsOf(runs.map(({ token }) => token)).every((step) => step > 0));
  });

  it("after a full restart the latest run is made up for, unless it is to be skipped", {
    ...SLOW,
    ...needs("net", "read", "write", "env", "sys"),
  }, async () => {
    const dir = await mkdtemp(join(tmpdir(), "jobs-"));
    const listen = `127.0.0.1:${(await freePorts(1))[0]}`;
    const logger = { debug() {}, info() {}, warn() {}, error() {} };
    const { now } = Date;
    const ran: string[] = [];
    const live = async (at: string) => {
      const aheadMs = Date.parse(at) - now();
      Date.now = () => now() + aheadMs;
      const coordination = raft({ dir, leaseMs: 1_000 });
      await using cluster = await Cluster.join({ listen, coordination, logger, partitions: 1 });
      const jobs = (["latest", "skip"] as const).map((missed) =>
        once(cluster, missed, "0 3 * * *", ({ due }) => ran.push(`${missed} ${due.toJSON()}`), {
          missed,
        })
      );
      // Declared with the others: when it has run, the leader has looked at all.
      await new Promise((resolve) => once(cluster, at, EACH_SECOND, resolve));
      return await Promise.all(jobs.map(async (job) => (await job.stats()).missed));
    };
    try {
      assertEquals(await live("2031-05-01T12:00Z"), [0, 0]);
      assertEquals(await live("2031-05-04T12:00Z"), [2, 3]);
      assertEquals(ran, ["latest 2031-05-04T03:00:00.000Z"]);
    } finally {
      Date.now = now;
      await rm(dir, { recursive: true });
    }
  });

  it("a clock an hour ahead: no run twice, and every member warns", SLOW, async () => {
    const members = await Members.of("abc");
    const dues: number[] = [];
    for (const one of members.all) once(one, "tick", EACH_SECOND, ({ due }) => dues.push(+due));
    const warned = () =>
      new Set(members.logged.filter((line) => /clock of a member/.test(line)).map(([who]) => who));
    const [leader, other] = members.around("tick");
    members.aheadMs.set(leader.self.name, 900);
    await members.world.advance(11_000);
    assertEquals(warned().size, 0);
    members.aheadMs.set(leader.self.name, 3_600_000);
    await members.until(() => warned().size === 3, 15_000);
    await members.finish(leader.transferLeadership("tick", other.self.name));
    await members.world.advance(1_000);
    const before = dues.length;
    members.aheadMs.set(other.self.name, 3_595_000); // it comes to the same instants
    await members.until(() => dues.length > before + 5);
    assert(gapsOf(dues).every((ms) => ms > 0));
  });

  it("02:30 in Berlin runs once on both days of a time change", SLOW, async () => {
    for (const [day, at] of [["2030-03-31", "01:00"], ["2030-10-27", "00:30"]] as const) {
      const members = new Members();
      const midnightMs = Date.parse(day) - Date.UTC(2030, 0, 1);
      members.aheadMs.set("a", midnightMs);
      const dues: string[] = [];
      once(await members.join("a"), "night", "30 2 * * *", ({ due }) => dues.push(due.toJSON()), {
        timeZone: "Europe/Berlin",
      });
      for (let minutes = 0; minutes <= 180; minutes += 15) {
        members.aheadMs.set("a", midnightMs + minutes * 60_000);
        await members.world.advance(3_000);
      }
      assertEquals(dues, [`${day}T${at}:00.000Z`]);
    }
  });

  it("a run that is due during the previous one is skipped and counted", SLOW, async () => {
    const members = await Members.of("abc");
    const [, worker] = members.around("slow"); // its leader has no jobs
    const dues: number[] = [];
    const job = once(worker, "slow", EACH_SECOND, ({ due }) => {
      dues.push(+due);
      return elapse(worker, 3_500);
    });
    await members.until(() => dues.length === 3);
    assertEquals(gapsOf(dues), [4_000, 4_000]);
    const stats = { done: 2, failed: 0, lost: 0, missed: 0, skipped: 6, running: 1 };
    assertEquals(await members.finish(job.stats()), stats);
  });

  it("a run outlasts a move, and close() waits for it", SLOW, async () => {
    const members = await Members.of("abc");
    const [leader, other] = members.around("long");
    const seen: string[] = [];
    const [, job] = [leader, other].map((cluster) =>
      once(cluster, "long", "30 * * * * *", async ({ signal }) => {
        seen.push(cluster.self.name);
        await elapse(cluster, 12_000);
        seen.push(`aborted: ${signal.aborted}`);
      }, { retry: true })
    );
    await members.until(() => seen.length);
    await members.finish(leader.close());
    await members.world.advance(5_000);
    assertEquals(seen, [leader.self.name, "aborted: false"]);
    assertEquals((await members.finish(job!.stats())).done, 1);
  });

  it("the last member stores the end of its run before it closes", SLOW, async () => {
    const members = await Members.of("a", 1);
    const [cluster] = members.around("x");
    await members.finish(
      new Promise<void>((begun) =>
        once(cluster, "x", "30 * * * * *", () => (begun(), elapse(cluster, 8_000)))
      ),
    );
    const copy = engineInternalsOf(cluster, "test").running("test").data.replica(0)!;
    await members.finish(cluster.close());
    assertEquals(
      copy.entries.keys().map((key) => JSON.parse(copy.entries.get(key)!.text).counts.done),
      [
        1,
      ],
    );
  });

  it("a job that throws is logged and goes on, until it is disposed of", SLOW, async () => {
    const members = await Members.of("a");
    let runs = 0;
    const job = once(members.all[0]!, "bad", EACH_SECOND, () => {
      if (++runs === 2) job[Symbol.dispose]();
      throw undefined;
    }, { retry: true });
    await members.world.advance(6_000);
    assertEquals([runs, (await members.finish(job.stats())).failed], [2, 2]);
    assert(members.logged.includes("a: a job failed"));
  });

  it("a new schedule has no missed runs", SLOW, async () => {
    const members = await Members.of("a");
    const dues: number[] = [];
    const declare = (cron: string) =>
      once(members.all[0]!, "moved", cron, ({ due }) => dues.push(due.getUTCMinutes()));
    const old = declare("0 12 * * *");
    await members.world.advance(35_000);
    old[Symbol.dispose]();
    declare("30 * * * * *");
    await members.until(() => dues.length);
    assertEquals(dues, [1]);
  });

  it("rejects invalid arguments synchronously", () => {
    const cluster = new Cluster({ advertiseAddr: "127.0.0.1:1" });
    const call = (cron: unknown, options = {}, name = "x") => () =>
      once(cluster, name, cron as string, () => {}, options);
    for (const cron of ["", "* * *", "61 * * * *", "2030-01-01T00:00:00", "*/0 * * * *", 5]) {
      assertThrows(call(cron), TypeError, "'cron'");
    }
    assertThrows(call("0 0 30 2 *"), RangeError, "a day that exists");
    for (const option of ["timeZone", "timezone", "missed", "retry"]) {
      assertThrows(call("@daily", { [option]: "Mars" }), TypeError, `'${option}'`);
    }
    assertThrows(call("@daily", {}, ""), TypeError, "its name");
    call(" 0 3\t* * mon\r\n")();
    assertThrows(call("@daily"), Error, "already");
    const alone = new Cluster({ advertiseAddr: "127.0.0.1:1", coordination: gossip() });
    assertThrows(() => once(alone, "x", "@daily", () => {}), ClusterError);
  });
});
