// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { it } from "node:test";
import { LockHandle } from "./lock_handle.ts";

/** Each ticket that the source grants gets the next token. */
function handleOf(isLost) {
  const released = [];
  let lastToken = 0;
  const take = () => {
    const token = ++lastToken;
    return { held: { token }, isLost: () => isLost(token), release: () => released.push(token) };
  };
  const member = new AbortController();
  const locks = new LockHandle({ closing: member.signal, assertOptions() {}, take });
  return { released, locks, member };
}

it("closing aborts for the locks that are held, and for those that are granted later", async () => {
  const { locks, member } = handleOf(() => false);
  const [held, unread, released] = await Promise.all([..."abc"].map((name) => locks.acquire(name)));
  const signals = [
    held.closing,
    released.closing,
    await locks.exclusive("d", (one) => one.closing),
  ];
  await released.release();
  await locks.exclusive("e", ({ closing }) => (signals.push(closing), member.abort("SIGTERM")));
  signals.push(unread.closing, (await locks.acquire("f")).closing);
  assertEquals(signals.map(({ aborted }) => aborted), [true, false, false, true, true, true]);
  assertEquals(held.closing.reason, "SIGTERM");
});

it("a lock that is lost on its way to the caller is taken again, and each ticket is released once", async () => {
  const { locks, released } = handleOf((token) => token % 2 === 1);
  assertEquals(await locks.exclusive("x", ({ token }) => token), 2);
  const lock = await locks.acquire("x");
  await Promise.all([lock.release(), lock.release()]);
  assertEquals([lock.token, released], [4, [1, 2, 3, 4]]);
});

it("a lock that is granted as its caller aborts is released", async () => {
  const { locks, released } = handleOf(() => false);
  const abort = new AbortController();
  const acquired = locks.acquire("x", { signal: abort.signal });
  abort.abort(new RangeError("enough"));
  await assertRejects(() => acquired, RangeError);
  assertEquals(released, [1]);
});
