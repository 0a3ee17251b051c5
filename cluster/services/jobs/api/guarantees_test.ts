// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { engineInternalsOf } from "../../../member/internals.ts";
import type { Held } from "../../../mod.ts";
import { elapse, Members, SLOW } from "./_harness.ts";
import { coordinator, elect, exclusive, once } from "../mod.ts";
import { jobServiceOf } from "../engine/job_service.ts";

const EACH_SECOND = "* * * * * *";
const never = () => new Promise<never>(() => {});

describe("guarantees of jobs, locks and elect()", () => {
  it("no run, lock or claim begins before it is replicated", SLOW, async () => {
    const members = await Members.of("abc", 1);
    const [a, b, c] = members.around("x");
    const begun: string[] = [];
    once(a, "x", EACH_SECOND, () => begun.push("run"));
    await members.until(() => begun.pop());
    await members.world.advance(800);
    members.world.split([a.self.name], [b.self.name, c.self.name]);
    exclusive(a, "x", () => begun.push("lock")).catch(() => {});
    coordinator(a).shouldRun("x", 9_000).then(() => begun.push("claim"), () => {});
    await members.world.advance(2_000);
    assertEquals(begun, []);
  });

  it("a run that ends during a failover is not repeated", SLOW, async () => {
    const members = await Members.of("abcd", 1);
    const [first, leader, worker] = members.around("x");
    await members.finish(first.transferLeadership("x", leader.self.name));
    const dues: number[] = [];
    once(worker, "x", EACH_SECOND, ({ due }) => (dues.push(+due), elapse(worker, 200)));
    await members.until(() => dues.length);
    members.crash(leader);
    await members.until(() => dues.length > 1);
    assertEquals(dues[1]! - dues[0]!, 1_000);
  });

  it("a holder that is unreachable keeps its lock while it has a lease", SLOW, async () => {
    const members = await Members.of("abc", 1);
    const [a, b] = members.around("x");
    const locks: Held[] = [];
    void exclusive(b, "x", (lock) => (locks.push(lock), never()));
    await members.until(() => locks.length);
    jobServiceOf(engineInternalsOf(b, "test").running("test")).handle = () => Promise.resolve(null);
    void exclusive(a, "x", (lock) => locks.push(lock));
    await members.world.advance(15_000);
    assertEquals(locks.map(({ signal }) => signal.aborted), [false]);
  });

  it('missed: "skip" still runs the latest if it is at most two leases late', SLOW, async () => {
    const members = await Members.of("ab", 1);
    const [leader, worker] = members.around("x");
    const seconds: number[] = [];
    const declare = (cluster: typeof leader) =>
      once(cluster, "x", "20,30,40,50 * * * * *", ({ due }) => seconds.push(due.getUTCSeconds()), {
        missed: "skip",
      });
    declare(worker);
    await members.until(() => seconds.length);
    await members.finish(Promise.all([worker.leave(), elapse(leader, 22_000)]));
    declare(leader);
    await members.until(() => seconds.length === 2);
    assertEquals(seconds, [20, 40]);
  });

  it("tokens grow under one leader and from one leader to the next", SLOW, async () => {
    const members = await Members.of("abc", 1);
    const [a, b, c] = members.around("x");
    const tokens = { lock: [0], job: [0], task: [0] };
    once(c, "x", EACH_SECOND, ({ token }) => tokens.job.push(token));
    for (let round = 0; round < 40; round++) {
      if (round === 35) await members.finish(a.transferLeadership("x", b.self.name));
      using _duty = elect(c, "x", ({ token }) => tokens.task.push(token));
      void exclusive(c, "x", ({ token }) => tokens.lock.push(token));
      await members.world.advance(1_000);
    }
    for (const [kind, list] of Object.entries(tokens)) {
      assert(
        list.length > 38 && list.slice(1).every((token, i) => token > list[i]!),
        `${kind}: ${list}`,
      );
    }
  });

  it("skipped runs are logged once a minute, and so are missed and lost ones", SLOW, async () => {
    const members = await Members.of("abc", 1);
    const [leader, worker] = members.around("x");
    once(worker, "x", EACH_SECOND, never);
    await members.world.advance(70_000);
    assertEquals(members.namesLogged("were skipped"), ["x", "x"]);
    members.crash(worker);
    await members.world.advance(15_000);
    once(leader, "x", EACH_SECOND, () => {});
    await members.world.advance(1_000);
    assertEquals(
      [members.namesLogged("was lost"), members.namesLogged("were missed")],
      [["x"], ["x"]],
    );
  });

  it("a job whose runs a fast clock has used up waits, and the log says so", SLOW, async () => {
    const members = await Members.of("ab", 1);
    const [a, b] = members.around("x");
    let runs = 0;
    members.aheadMs.set(a.self.name, 3_600_000);
    const job = once(b, "x", EACH_SECOND, () => runs++);
    await members.until(() => runs);
    await members.finish(a.transferLeadership("x", b.self.name));
    await members.until(() => members.namesLogged("used up").length);
    runs = 0;
    job[Symbol.dispose]();
    await members.world.advance(1_000);
    once(b, "x", "*/2 * * * * *", () => runs++);
    await members.world.advance(5_000);
    assertEquals(runs, 0);
  });

  it("work is aborted when all replicas of its partition are lost", SLOW, async () => {
    const members = new Members({ replicas: 1 });
    for (const name of "abc") await members.join(name);
    await members.world.advance(10_000);
    const [a, , c] = members.all;
    const name = [..."klmnopqrstuvwxyz"].find((name) => c!.isLeader(name))!;
    const locks: Held[] = [];
    void exclusive(a!, name, (lock) => (locks.push(lock), never()));
    await members.until(() => locks.length);
    members.crash(c!);
    await members.until(() => locks[0]!.signal.aborted, 120_000);
    assertEquals(locks[0]!.signal.reason.message, "All replicas that recorded this work were lost");
  });

  it("a member of weight 0 runs a job, a task and a lock of the same name", SLOW, async () => {
    const members = await Members.of("ab", 1);
    const [, worker] = members.around("x");
    await members.finish(worker.updateSelf({ weight: 0 }));
    const name = "n".repeat(512);
    let running = 0;
    const work = () => (running++, never());
    once(worker, name, EACH_SECOND, work);
    elect(worker, name, work);
    void exclusive(worker, name, work);
    await members.until(() => running === 3);
    await assertRejects(() => members.finish(exclusive(worker, `${name}n`, () => {})), TypeError);
  });

  it("a queued caller waits beyond 30 s, across a change of leader", SLOW, async () => {
    const members = await Members.of("abc", 1);
    const [a, b] = members.around("x");
    void exclusive(a, "x", () => elapse(a, 50_000));
    await members.world.advance(500);
    const waiter = exclusive(b, "x", () => "ran");
    await members.world.advance(35_000);
    await members.finish(a.transferLeadership("x", b.self.name));
    assertEquals(await members.finish(waiter), "ran");
  });

  it("schedules that are often meant differently get a warning", SLOW, async () => {
    const members = await Members.of("a", 1);
    const [cluster] = members.around("x");
    once(cluster, "number", "0 0 9 ? * 2-6", never);
    once(cluster, "name", "0 0 9 ? * MON#2", never);
    once(cluster, "zone", "0 9 * * 1", never, { timeZone: "EST" });
    await members.world.advance(100);
    assertEquals(members.namesLogged("a job's"), ["number", "zone"]);
  });
});
