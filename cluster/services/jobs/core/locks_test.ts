// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Locks } from "./locks.ts";

/** A leader that applies its writes to `saved` at once. */
function lead(saved, canAskHolders = true) {
  const locks = new Locks(saved, { epoch: 1, canAskHolders });
  const step = (input, now = 0) =>
    locks.step(input, now).flatMap((effect) => {
      if (effect.type === "offer") return [effect.grant];
      if (effect.type === "save") saved.set(effect.key, effect.value);
      else saved.delete(effect.key);
      return [];
    });
  const wait = (name, session, id) => {
    step({ type: "wait", name, session, id, inline: true });
    const token = locks.grantedToken({ session, id });
    return token && { kind: "lock", name, session, id, token };
  };
  step({ type: "begin" });
  return { locks, step, wait };
}

describe("Locks", () => {
  it("stores a grant that lasts, then only that, and nothing while the member is full", () => {
    const saved = new Map();
    const { locks, step, wait } = lead(saved);
    const grant = wait("x", 7, 1);
    assertEquals(step({ type: "time", isFull: true }, 2_000), []);
    assertEquals([...saved.keys()], ["locks", "lock-session 7"]);
    assertEquals(step({ type: "time", isFull: false }, locks.deadline), [grant]);
    assertEquals([...saved.keys()], ["locks", "lock 7 1"]);
    assertEquals(locks.deadline, Infinity);
  });

  it("stores every grant if the next leader may not reach the holder", () => {
    const saved = new Map();
    const { step, wait } = lead(saved, false);
    wait("x", 7, 1);
    assertEquals([...saved.keys()], ["locks", "lock 7 1"]);
    step({ type: "cancel", session: 7, id: 1 });
    assertEquals([...saved.keys()], ["locks"]);
  });

  it("never issues a token above the stored one", () => {
    const saved = new Map();
    const { wait } = lead(saved);
    for (let id = 0; id < 3_000; id++) assert(wait(`${id}`, 7, id).token <= saved.get("locks"));
  });

  it("keeps a reported holder first when a delayed copy of its request has taken a ticket", () => {
    const saved = new Map();
    const grant = lead(saved).wait("x", 7, 1);
    const { step, wait } = lead(saved);
    assertEquals([wait("x", 8, 1), wait("x", 7, 1)], [undefined, undefined]);
    assertEquals(step({ type: "reported", session: 7, held: [grant] }), [grant]);
    assertEquals(saved.get("lock 7 1"), grant);
  });
});
