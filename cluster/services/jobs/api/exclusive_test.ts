// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { engineInternalsOf } from "../../../member/internals.ts";
import { ClusterError, type Held } from "../../../mod.ts";
import { StoppedError } from "../../../../kit/stopped_error.ts";
import { elapse, Members, SLOW } from "./_harness.ts";
import { RETENTION_MS } from "../core/client_sequences.ts";
import { elect } from "../mod.ts";
import { exclusive, memberOnly } from "../../../../tests/support/callers.ts";

const never = () => new Promise<never>(() => {});

describe("exclusive()", () => {
  it("ten members add 1 a hundred times each: 1,000, and tokens only grow", SLOW, async () => {
    const members = await Members.of("abcdefghij");
    let [sum, lastToken] = [0, 0];
    await members.finish(Promise.all(members.all.map(async (cluster) => {
      for (let i = 0; i < 100; i++) {
        await exclusive(cluster, "sum", async ({ token }) => {
          assert(token > lastToken);
          lastToken = token;
          const read = sum;
          await elapse(cluster, 1);
          sum = read + 1;
        });
      }
    })));
    assertEquals(sum, 1_000);
  });

  for (const at of [0, 1] as const) {
    const who = at === 0 ? "that leads the name" : "that is not the leader";
    it(`a holder ${who} is paused: the next has the lock within 5 s`, {
      ...SLOW,
      ...memberOnly("leases"),
    }, async () => {
      const members = await Members.of("abc");
      const around = members.around("x");
      const locks: Held[] = [];
      void exclusive(around[at], "x", (lock) => (locks.push(lock), never()));
      await members.until(() => locks[0]);
      void exclusive(around[2], "x", (lock) => locks.push(lock));
      await members.world.advance(10_000);
      assertEquals([locks.length, locks[0]!.signal.aborted], [1, false]);
      members.world.pause(around[at].self.name, 30_000);
      await members.until(() => locks[1], 5_000);
      assert(locks[1]!.token > locks[0]!.token);
      await members.until(() => locks[0]!.signal.aborted, 30_000);
    });
  }

  it("waiters keep their order when the leader moves, and when it dies", SLOW, async () => {
    const members = await Members.of("abc");
    const [leader, next, third] = members.around("x");
    const gate = Promise.withResolvers<void>();
    const first = exclusive(leader, "x", () => gate.promise);
    const order: number[] = [];
    for (let i = 0; i < 12; i++) {
      await members.world.advance(500);
      void exclusive(i % 3 === 0 ? leader : third, "x", () => order.push(i));
      if (i === 5) await members.finish(leader.transferLeadership("x", next.self.name));
    }
    await members.world.advance(100);
    members.crash(next);
    await members.world.advance(10_000);
    assertEquals(order, []);
    gate.resolve();
    await members.until(() => order.length === 12);
    assertEquals(order, [...order.keys()]);
    await first;
  });

  it("a holder that is partitioned is aborted before the next starts", SLOW, async () => {
    const members = await Members.of("abc");
    const [a, b, c] = members.around("x");
    const former = await members.finish(
      new Promise<Held>((resolve) => exclusive(b, "x", (lock) => (resolve(lock), never()))),
    );
    members.world.split([a.self.name, c.self.name], [b.self.name]);
    assert(await members.finish(exclusive(c, "x", () => former.signal.aborted)));
    const error = await assertRejects(() => members.finish(exclusive(b, "x", never)), ClusterError);
    assertEquals([error.reason, error.outcome], ["noMajority", "not-done"]);
  });

  it("waiters and tasks resume if the log shows a new session first", SLOW, async () => {
    const members = await Members.of("abc", 1);
    const [a, b, c] = members.around("x");
    const gate = Promise.withResolvers<void>();
    let terms = 0;
    elect(b, "x", () => void terms++);
    void exclusive(a, "x", () => gate.promise);
    await members.world.advance(500);
    const waiter = exclusive(b, "x", () => {});
    await members.world.advance(500);
    // As if the answer to its renewal came after the last change of the state.
    const { strategy } = engineInternalsOf(b, "test").running("test");
    Object.defineProperty(strategy, "session", { value: strategy.session, configurable: true });
    members.world.split([a.self.name, c.self.name], [b.self.name]);
    await members.world.advance(6_000);
    members.world.split();
    await members.world.advance(15_000);
    Reflect.deleteProperty(strategy, "session");
    gate.resolve();
    await members.finish(waiter);
    await members.until(() => terms === 2);
  });

  it("throwing or aborting frees the lock, and names leave nothing stored", SLOW, async () => {
    const members = await Members.of("ab", 1);
    const [leader, other] = members.around("x");
    const abort = new AbortController();
    const calls = Promise.allSettled([
      exclusive(other, "x", () => elapse(other, 1_000).then(() => Promise.reject("thrown"))),
      exclusive(other, "x", never, { signal: abort.signal }),
      ...["x", "__proto__", "\0"].map((name) => exclusive(other, name, () => name)),
    ]);
    await members.world.advance(500);
    abort.abort("given up");
    assertEquals(
      (await members.finish(calls)).map((one) => "value" in one ? one.value : one.reason),
      ["thrown", "given up", "x", "__proto__", "\0"],
    );
    await members.world.advance(500);
    const { entries } = engineInternalsOf(leader, "test").running("test").data.replica(0)!;
    // A client's last sequence number is kept for a while, once for all names.
    const clientRecords = entries.keys().filter((key) => key.includes("lock-client")).length;
    assert(clientRecords <= 1);
    if (clientRecords > 0) await members.world.advance(RETENTION_MS + 30_000);
    assertEquals(entries.keys().length, 1);
  });

  it("a steady stream of locks costs no write", { ...SLOW, ...memberOnly("leases") }, async () => {
    const members = await Members.of("a", 1);
    const [cluster] = members.around("x");
    const first = await members.finish(exclusive(cluster, "x", (lock) => lock));
    assert(first.signal.aborted, "a signal that is first read after the work is aborted");
    const { data, leaderships } = engineInternalsOf(cluster, "test").running("test");
    const partition = (await data.lead(0, leaderships.epochOf(0)!))!;
    const append = partition.append.bind(partition);
    let writes = 0;
    partition.append = (sets) => (writes++, append(sets));
    for (let i = 0; i < 20; i++) {
      await Promise.all([exclusive(cluster, `${i}`, () => {}), members.world.advance(70)]);
    }
    assertEquals(writes, 0);
  });

  it("a loop of locks on their leader lets other work run", SLOW, async () => {
    const members = await Members.of("a", 1);
    const [cluster] = members.around("x");
    const { defer } = engineInternalsOf(cluster, "test").running("test");
    const loop = async () => {
      await exclusive(cluster, "x", () => {});
      let hasRun = false;
      defer(() => hasRun = true);
      for (let i = 0; i < 3; i++) await exclusive(cluster, "x", () => {});
      return hasRun;
    };
    assert(await members.finish(loop()));
  });

  it("refuses the 10,001st waiter; close() ends waiters and waits for work", {
    ...SLOW,
    ...memberOnly("leases"),
  }, async () => {
    const members = await Members.of("a");
    const [cluster] = members.around("x");
    const work = exclusive(cluster, "x", async ({ signal }) => {
      await elapse(cluster, 5_000);
      return signal.aborted;
    });
    await members.world.advance(500);
    const waiters = Promise.allSettled(
      Array.from({ length: 10_000 }, () => exclusive(cluster, "x", never)),
    );
    await assertRejects(() => exclusive(cluster, "y", never), ClusterError, "10000 calls");
    await members.finish(cluster.close());
    assertEquals(await members.finish(work), false);
    assert((await waiters).every((one) => "reason" in one && one.reason instanceof StoppedError));
  });
});
