// @ts-nocheck: test code
// The checks also run this file with threads, and through clients.
import { assert, assertEquals, assertLessOrEqual, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { StoppedError } from "../../../../kit/stopped_error.ts";
import { acquire, clients, exclusive, memberOnly } from "../../../../tests/support/callers.ts";
import { runtimeOf } from "../../../store/wal/_harness.ts";
import { Members, SLOW } from "./_harness.ts";

const TRY = { ifAvailable: true };
const UNRELEASED = "not released before close()";

describe("acquire()", SLOW, () => {
  it("holds until its release, in one queue with exclusive()", async () => {
    const members = await Members.of("ab", 1);
    const [a, b] = members.all;
    const { token, signal, release } = await members.finish(acquire(a, "x"));
    const tokens = [token];
    void exclusive(b, "x", ({ token }) => tokens.push(token));
    await members.world.advance(40_000);
    assertEquals(await members.finish(acquire(b, "x", TRY)), undefined);
    assertEquals([tokens.length, signal.aborted], [1, false]);
    const next = acquire(a, "x");
    void release();
    assert(signal.aborted);
    const last = await members.finish(next);
    assert(tokens[0] < tokens[1] && tokens[1] < last.token);
    assertEquals(members.namesLogged("lock was lost"), []);
  });

  it("is released by its disposal, and a second release leaves the next holder alone", async () => {
    const members = await Members.of("a", 1);
    const [a] = members.all;
    const first = await members.finish((async () => {
      await using lock = await acquire(a, "x");
      return lock;
    })());
    const second = await members.finish(acquire(a, "x", TRY));
    await members.finish(first.release());
    assertEquals(await members.finish(acquire(a, "x", TRY)), undefined);
    assertEquals([first.signal.aborted, second.signal.aborted], [true, false]);
  });

  it("stops waiting at an abort, which releases no lock that is held", async () => {
    const members = await Members.of("a", 1);
    const [a] = members.all;
    const abort = new AbortController(), { signal } = abort;
    const lock = await members.finish(acquire(a, "x", { signal }));
    const waiting = acquire(a, "x", { signal });
    await members.world.advance(500);
    abort.abort(new RangeError("enough"));
    await assertRejects(() => members.finish(waiting), RangeError);
    assertEquals(await members.finish(acquire(a, "x", TRY)), undefined);
    await members.finish(lock.release());
    assert(await members.finish(acquire(a, "x", TRY)));
  });

  it("refuses wrong arguments, such as a TTL or a callback", async () => {
    const [a] = (await Members.of("a", 1)).all;
    await assertRejects(() => acquire(a, ""), TypeError, "name");
    for (const options of [5_000, () => {}, null, { ttlMs: 1 }, { ifAvailable: 1 }]) {
      await assertRejects(() => acquire(a, "x", options), TypeError, "Cannot take a lock");
    }
  });

  it("aborts its signal when the lease expires, and a late release is harmless", async () => {
    const members = await Members.of("abc", 1);
    const [leader, holder, third] = members.around("x");
    const lock = await members.finish(acquire(holder, "x"));
    members.world.pause(holder.self.name, 40_000);
    const next = await members.finish(acquire(leader, "x"));
    await members.until(() => lock.signal.aborted);
    await members.finish(lock.release());
    assertEquals(await members.finish(acquire(third, "x", TRY)), undefined);
    assert(next.token > lock.token);
    assertEquals(members.namesLogged("another caller may hold it"), ["x"]);
  });

  for (const names of ["a", "abc"]) {
    it(`delays close() within its bound if it is never released, and is logged (${names})`, async () => {
      const members = new Members({ drainTimeoutMs: 4_000 });
      for (const name of names) await members.join(name, 1);
      await members.world.advance(10_000);
      const [holder, other] = members.around("x");
      const client = clients.of?.get(holder), { clock } = runtimeOf(holder);
      const locks = await members.finish(Promise.all([acquire(holder, "x"), acquire(holder, "y")]));
      const startMs = clock.now();
      const endMs = await members.finish((client ?? holder).close().then(() => clock.now()));
      // Leaving takes a few round trips after the drain.
      assertLessOrEqual(endMs - startMs, (client ? 2_000 : 4_000) + 100);
      assertEquals(members.namesLogged(UNRELEASED).toSorted(), ["x", "y"]);
      if (!client) assertEquals(members.namesLogged("a lock had not been released").length, 1);
      assert(locks.every(({ signal }) => signal.aborted));
      await assertRejects(() => acquire(holder, "z"), StoppedError);
      if (other !== undefined) await members.finish(acquire(other, "x"));
      await locks[0].release();
    });
  }

  it("has `closing`, which lets its holder release it at once when close() begins", async () => {
    const members = await Members.of("ab", 1);
    const [a, b] = members.all, { clock } = runtimeOf(b);
    const lock = await members.finish(acquire(a, "x"));
    let wasValid;
    lock.closing.addEventListener("abort", () => (wasValid = !lock.signal.aborted, lock.release()));
    const sinceMs = clock.now();
    await members.finish((clients.of?.get(a) ?? a).close());
    await members.finish(exclusive(b, "x", ({ closing }) => assert(!closing.aborted)));
    assertEquals([wasValid, members.namesLogged(UNRELEASED)], [true, []]);
    assertLessOrEqual(clock.now() - sinceMs, 5_000);
  });

  it("stays valid during close(), which ends with its release", memberOnly("leases"), async () => {
    const members = await Members.of("a", 1);
    const [a] = members.all;
    const lock = await members.finish(acquire(a, "x"));
    let isClosed = false;
    void a.close().then(() => isClosed = true);
    await members.world.advance(5_000);
    assertEquals([isClosed, lock.signal.aborted], [false, false]);
    await lock.release();
    await members.until(() => isClosed, 1_000);
    assertEquals(members.namesLogged(UNRELEASED), []);
  });
});
