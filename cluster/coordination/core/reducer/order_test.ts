// @ts-nocheck: test code
import { assert, assertEquals, assertStrictEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { Log } from "../_harness.ts";
import { MAX_ORDER_RECORDS } from "./order.ts";

function logAt(level = 8) {
  const log = new Log().bootstrap(1);
  log.session = log.join("a~1", { protocols: [1, 8] });
  assert(log.do({ type: "upgrade", level }).done);
  return log;
}

const pause = (paused, order, name = "q") => ({ type: "configureQueue", name, paused, order });
const policy = (name, order) => ({ type: "configureQueue", name, policy: {}, order });
const isPaused = ({ state }) => state.queues.some(({ paused }) => paused);

/** For each kind of command: one that writes a number, and how to read that. */
const KINDS = [
  [(n) => pause(n % 2 === 1), ({ queues }) => queues?.[0]?.paused === true],
  [(n) => ({ ...policy("q"), policy: { concurrency: n } }), ({ queues }) => queues[0].policy],
  [
    (n) => ({ type: "configureStore", name: "s", evict: false, maxBytes: n }),
    ({ stores }) => stores,
  ],
  [
    (n) => ({ type: "update", name: "a", profile: { weight: n } }),
    ({ members }) => members[0].weight,
  ],
  [
    (n) => ({ type: "leave", member: "a~1", returns: n % 2 === 1 }),
    ({ members }) => members[0].leaving,
  ],
  [(n) => ({ type: "pause", forMs: n, atMs: 0 }), ({ pausedUntilMs }) => pausedUntilMs],
  [(n) => ({ type: "set", name: "s", text: `${n}` }), ({ settings }) => settings[0].text],
];

describe("reduce() with ordered commands", () => {
  it("leaves each subject as its sender's last command set it, however copies arrive", async () => {
    const copies = fc.array(fc.nat(3 * KINDS.length - 1), { size: "medium" });
    const commands = [1, 2, 3].flatMap((n) => KINDS.map(([commandOf]) => commandOf(n)))
      .map((command, at) => ({ ...command, order: ["client", at + 1] }));
    const inOrder = logAt();
    for (const command of commands) inOrder.do({ ...command, order: undefined });
    const all = fc.shuffledSubarray([...commands.keys()], { minLength: commands.length });
    await fc.assert(
      fc.property(copies, all, copies, (before, each, after) => {
        const log = logAt();
        for (const at of [...before, ...each, ...after]) assert(log.do(commands[at]).done);
        for (const [, read] of KINDS) assertEquals(read(log.state), read(inOrder.state));
      }),
      { seed: 1 },
    );
  });

  it("ignores a copy after another sender's command, and orders no two senders or queues", () => {
    const log = logAt();
    log.do(pause(true, ["x", 5]));
    log.do(pause(false, ["y", 1]));
    const { state } = log;
    assertEquals(log.do(pause(true, ["x", 5])), { done: true, number: state.version });
    assertStrictEquals(log.state, state);
    log.do(pause(true, ["x", 4], "other"));
    assertEquals(log.state.queues.map(({ name }) => name), ["other"]);
  });

  it("applies the fields of a late update that no later one has set", () => {
    const log = logAt(),
      update = (profile, n) => log.do({ type: "update", name: "a", profile, order: ["x", n] });
    update({ zone: "new" }, 2);
    update({ zone: "old", weight: 7 }, 1);
    update({ zone: "old" }, 2);
    assertEquals([log.state.members[0].zone, log.state.members[0].weight], ["new", 7]);
  });

  it("refuses the copy of a refused command, although it would succeed by now", () => {
    const log = logAt();
    const remove = (n) =>
      log.do({ type: "evict", member: "a~1", reason: "removed", atMs: 0, order: ["x", n] });
    assertEquals(remove(1), { done: false, reason: "alive" });
    log.do({ type: "end", member: "a~1", session: log.session, atMs: 0, leads: [] });
    assertEquals([remove(1), remove(2).done], [{ done: false, reason: "alive" }, true]);
  });

  it("records nothing about a member that does not exist", () => {
    const log = logAt(), { state } = log;
    log.do({ type: "update", name: "typo", profile: { weight: 0 }, order: ["x", 1] });
    assertStrictEquals(log.state, state);
  });

  it("bounds its records, and keeps those of pauses however many policies are declared", () => {
    const log = logAt();
    log.do(pause(false, ["x", 2]));
    for (let i = 0; i <= MAX_ORDER_RECORDS; i++) {
      log.do(
        i % 2
          ? policy("q", [`${i}`, 1])
          : { type: "configureStore", name: "s", order: [`${i}`, 1] },
      );
    }
    log.do(pause(false, ["x", 3]));
    log.do({ type: "configureQueue", name: "q", order: ["x", 4] });
    const { policies, others } = log.state.orders;
    assertEquals([policies.length, others.map((one) => one[1])], [MAX_ORDER_RECORDS, [3]]);
  });

  it("ignores the order below level 8, as earlier releases do", () => {
    const log = logAt(7);
    log.do(pause(false, ["x", 2]));
    log.do(pause(true, ["x", 1]));
    assertEquals([isPaused(log), log.state.orders], [true, undefined]);
  });
});
