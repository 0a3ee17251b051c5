// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { VirtualClock } from "../../../tests/support/virtual_clock.ts";
import { decodeCommand } from "../codec.ts";
import { Log, profile } from "../core/_harness.ts";
import { formsQuorum, raftController } from "./raft_controller.ts";

const leader = (voters, votersOutgoing = []) => ({
  id: "a.1",
  role: "leader",
  term: 5,
  config: { voters: [...voters].map((name) => `${name}.1`), votersOutgoing, learners: [] },
});

describe("formsQuorum", () => {
  it("holds for a leader and another of at most three voters", () => {
    assertEquals(
      ["a", "ab", "abc", "abcd", "abcde"].map((voters) => formsQuorum(leader(voters), "b", 5)),
      [true, true, true, false, false],
    );
  });

  it("counts neither a learner, nor the leader twice, nor a leader that has no vote", () => {
    assertEquals(formsQuorum(leader("abc"), "d", 5), false);
    assertEquals(formsQuorum(leader("abc"), "a", 5), false);
    assertEquals(formsQuorum(leader("bcd"), "b", 5), false);
  });

  it("fails in another term or role, and during a change of voters", () => {
    assertEquals(formsQuorum(leader("abc"), "b", 6), false);
    assertEquals(formsQuorum({ ...leader("abc"), role: "follower" }, "b", 5), false);
    assertEquals(formsQuorum(leader("abc", ["d.1"]), "b", 5), false);
  });
});

/** The controller on a node that leads three voters in term 5. By default, its proposals never commit. */
async function controlling(options = {}, nodeChanges = {}) {
  const clock = new VirtualClock(), closing = new AbortController();
  const log = new Log().bootstrap();
  log.join("b~1", {}, "process");
  const calls = [];
  const status = { ...leader(["a", "b~1", "c~1"]), lastIndex: 1, commitIndex: 1 };
  const change = (changes) => {
    Object.assign(status, changes);
    node.events.dispatchEvent(new Event("role"));
  };
  const node = {
    status,
    events: new EventTarget(),
    barrier: () => Promise.resolve(),
    propose: () => new Promise(() => {}),
    verifyLeader: () => Promise.resolve(calls.push("verifyLeader")),
    stepDown: () => (calls.push("stepDown"), change({ role: "follower" })),
    ...nodeChanges,
  };
  const controller = raftController(node, {
    state: () => log.state,
    clock,
    wallMs: () => 0,
    logger: { warn() {} },
    fail: (error) => calls.push(error),
    leaseMs: 1_000,
    evictAfterMs: 60_000,
    cohort: { isComplete: () => true },
    queryReplicas: () => new Promise(() => {}),
    prepare: () => Promise.resolve(),
    moved: new Map(),
    holdsLease: () => true,
    signal: closing.signal,
    ...options,
  });
  const { cluster } = log.state;
  const request = { type: "renew", cluster, member: "b~1", processId: "process", urgent: true };
  const renew = async (term) =>
    (await controller.handle({ ...request, profile: profile("b:1"), term })).type;
  await clock.advance(1);
  return { controller, node, status, clock, closing, calls, change, renew };
}

describe("raftController", () => {
  it("renews in two hops only for a member in its own term", async () => {
    const { renew, calls } = await controlling();
    assertEquals([await renew(5), calls], ["session", []]);
    assertEquals([await renew(4), calls], ["session", ["verifyLeader"]]);
  });

  it("grants nothing from an earlier term's state while the event of a re-election is pending", async () => {
    const { renew, status } = await controlling();
    status.term = 7;
    assertEquals([await renew(7), await renew(5)], ["notController", "notController"]);
  });

  it("ends its term with its role, and not on another event", async () => {
    const { controller, change, renew } = await controlling();
    change({});
    assertEquals(controller.active, true);
    change({ role: "follower" });
    assertEquals([controller.active, await renew(5)], [false, "notController"]);
  });

  it("ends its term on a re-election, and begins the next only after that term's barrier", async () => {
    const { controller, node, clock, change } = await controlling();
    const barriers = [], seen = [];
    node.barrier = () => new Promise((resolve, reject) => barriers.push({ resolve, reject }));
    for (
      const step of [
        () => change({ term: 7 }),
        () => change({ term: 9 }),
        () => barriers[0].resolve(),
        () => barriers[1].reject(new Error("timed out")),
        () => barriers[2].resolve(),
      ]
    ) {
      step();
      await clock.advance(1);
      await clock.advance(100);
      seen.push(controller.active);
    }
    assertEquals(seen, [false, false, false, false, true]);
  });

  it("raises the level only once a member that has left no longer receives the log", async () => {
    const log = new Log().bootstrap(), protocols = [1, 10];
    log.join("a~1", { protocols });
    log.do({ type: "upgrade", level: 9 });
    const config = {
      ...leader(["a~1", "crashed~1"]).config,
      learners: ["left~1.1"],
      addresses: [["a~1.1", "a~1:1"]],
    };
    const changes = [];
    const { clock } = await controlling(
      { state: () => log.state },
      {
        status: { ...leader([]), id: "a~1.1", config, peers: [] },
        propose: (bytes) => Promise.resolve({ result: log.do(decodeCommand(bytes)) }),
        changeMembership: (change) => (changes.push(...change), new Promise(() => {})),
      },
    );
    await clock.advance(300);
    assertEquals([log.state.level, changes], [9, [{ type: "remove", id: "left~1.1" }]]);
    // The voter that was evicted stays until a member replaces it, and must not hold the level back.
    config.learners = [];
    await clock.advance(300);
    assertEquals(log.state.level, 10);
  });

  it("steps down when its entries reach no majority, unless it was closed", async () => {
    for (const isClosed of [false, true]) {
      const unreachable = () => ["b~1", "c~1"];
      const { controller, status, clock, closing, calls } = await controlling({ unreachable });
      status.lastIndex++;
      await clock.advance(1_000);
      assertEquals(calls, []);
      if (isClosed) closing.abort();
      await clock.advance(500);
      assertEquals([controller.active, calls], [false, isClosed ? [] : ["stepDown"]]);
    }
  });
});
