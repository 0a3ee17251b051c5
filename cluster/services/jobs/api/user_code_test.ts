// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { AsyncLocalStorage } from "node:async_hooks";
import { describe, it } from "node:test";
import { isThreaded } from "../../../../tests/support/mode.ts";
import { engineInternalsOf, internalsOf } from "../../../member/internals.ts";
import type { Held } from "../../../mod.ts";
import { elapse, Members, SLOW } from "./_harness.ts";
import { elect, exclusive, once } from "../mod.ts";

const never = () => new Promise<never>(() => {});

describe("user code in jobs, locks and elect()", () => {
  it("timeoutMs aborts a hung run, counts a failure and lets the next start", SLOW, async () => {
    const members = await Members.of("a", 1);
    const [cluster] = members.around("x");
    const signals: AbortSignal[] = [];
    const runs = [
      never,
      () => elapse(cluster, 900).then(() => Promise.reject(new Error("late"))),
      () => elapse(cluster, 400),
      never,
    ];
    const job = once(
      cluster,
      "x",
      "* * * * * *",
      ({ signal }) => runs[signals.push(signal) - 1]!(),
      { timeoutMs: 500, retry: true },
    );
    await members.until(() => signals.length === 4);
    assertEquals(signals.map(({ reason }) => reason?.name), [
      "TimeoutError",
      "TimeoutError",
      "ClusterError",
      undefined,
    ]);
    const { done, failed, skipped } = await members.finish(job.stats());
    assertEquals([done, failed, skipped], [1, 2, 0]);
    assertEquals(members.namesLogged("a job failed"), ["x", "x"]);
  });

  it("close() aborts hung work after drainTimeoutMs and leaves no timeout", SLOW, async () => {
    const members = await Members.of("a", 1);
    const [cluster] = members.around("x");
    const signals: AbortSignal[] = [];
    const hang = ({ signal }: Held) => (signals.push(signal), never());
    once(cluster, "job", "* * * * * *", hang, { timeoutMs: 40_000 });
    void exclusive(cluster, "lock", hang);
    await members.until(() => signals.length === 2);
    await members.finish(cluster.close());
    assert(signals.every(({ aborted }) => aborted));
    await members.world.advance(30_000);
    assertEquals(members.namesLogged("lock was lost"), ["lock"]);
    assertEquals(members.namesLogged("a job, task, singleton or hook had not ended").length, 1);
    assertEquals(members.namesLogged("a job failed"), []);
  });

  it("nested and deadlocked calls are logged, a moving queue is not", SLOW, async () => {
    const members = await Members.of("ab", 1);
    const [a, b] = members.around("x");
    void exclusive(a, "nested", () => exclusive(a, "nested", never));
    void exclusive(a, "remote", () => exclusive(b, "remote", never));
    for (let i = 0; i < 20; i++) {
      void exclusive(a, "busy", () => elapse(a, 1_000));
      await members.world.advance(400);
    }
    assertEquals(members.namesLogged("not reentrant"), ["nested"]);
    await members.world.advance(60_000);
    assertEquals(members.namesLogged("for a lock"), ["nested", "remote"]);
  });

  it(
    "a lost lock is logged and fails its call, even if the work ends before any timer fires",
    SLOW,
    async () => {
      const members = await Members.of("abc", 1);
      const [a, b] = members.around("x");
      await members.finish(exclusive(b, "kept", () => {}));
      const { strategy } = engineInternalsOf(a, "test").running("test");
      // The application's thread has its own view of the lease.
      const views = [strategy, ...isThreaded() ? [internalsOf(a, "test").running("test")] : []];
      const expire = () =>
        views.forEach((view) =>
          Object.defineProperty(view, "holdsLease", { value: false, configurable: true })
        );
      await members.finish(
        assertRejects(() => exclusive(a, "blocked", expire), Error, "was lost").then(() =>
          isThreaded() && elapse(a, 0)
        ).then(() => views.forEach((view) => Reflect.deleteProperty(view, "holdsLease"))),
      );
      const work = assertRejects(() =>
        exclusive(b, "paused", () => elapse(b, 12_000).then(() => "result"))
      );
      await members.world.advance(500);
      members.world.pause(b.self.name, 10_000);
      assertEquals((await members.finish(work)).result, "result");
      assertEquals(members.namesLogged("lock was lost"), ["blocked", "paused"]);
    },
  );

  it("errors of abort listeners are logged", SLOW, async () => {
    const members = await Members.of("a", 1);
    const [cluster] = members.around("x");
    const fail = () => {
      throw new Error("a bug");
    };
    const work = ({ signal }: Held) => {
      const removed = () => fail();
      for (const listener of [fail, fail, { handleEvent: fail }, () => Promise.reject(), removed]) {
        signal.addEventListener("abort", listener);
      }
      signal.removeEventListener("abort", removed);
      signal.onabort = fail;
    };
    await members.finish(exclusive(cluster, "l", work));
    const task = elect(cluster, "d", work);
    once(cluster, "j", "* * * * * *", work);
    await members.until(() => members.namesLogged("abort listener").length > 4);
    task[Symbol.dispose]();
    await members.world.advance(50);
    const names = members.namesLogged("abort listener");
    assertEquals(names.length, 12);
    if (!isThreaded()) assertEquals(names.join(""), "lllljjjjdddd");
  });

  it("runs in its caller's async context or in none", SLOW, async () => {
    const members = await Members.of("a", 1);
    const [cluster] = members.around("x");
    const storage = new AsyncLocalStorage<string>();
    const seen: Record<string, unknown[]> = {};
    const work = (name: string) => ({ signal }: Held) => {
      seen[name] = [storage.getStore()];
      signal.addEventListener("abort", () => seen[name]!.push(storage.getStore()));
    };
    await storage.run("request", async () => {
      using _job = once(cluster, "x", "* * * * * *", work("job"));
      using _duty = elect(cluster, "x", work("task"));
      for (const name of "ab") void storage.run(name, () => exclusive(cluster, "x", work(name)));
      await members.world.advance(2_000);
    });
    const none = undefined;
    assertEquals(seen, { a: ["a", none], b: ["b", none], job: [none, none], task: [none, none] });
  });
});
