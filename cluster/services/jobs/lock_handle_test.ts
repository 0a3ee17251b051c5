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
  return { released, locks: new LockHandle({ assertOptions() {}, take }) };
}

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
