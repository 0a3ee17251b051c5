// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers";
import { abc, Group, initialVoters, line, refused, wrapped } from "./_harness_nodes.ts";
import { five } from "../core/rules/_harness_logs.ts";
import {
  AlreadyBootstrappedError,
  type ProposalError,
  ReadError,
  TransferError,
} from "../errors.ts";
import type { LogStore } from "../log_store.ts";
import { MemoryLogStore } from "../wal/memory_log_store.ts";

describe("a single RaftNode", () => {
  it("commits commands, returns their results and recovers them on restart", async () => {
    const group = new Group();
    await group.bootstrap(["a"]);
    const node = await group.leader();
    const results = await group.time.value(
      Promise.all(["x", "y", "z"].map((text) => node.propose(line(text)))),
    );
    assertEquals(results.map(({ result }) => result), [1, 2, 3]);
    assertEquals(results[1]!.index, results[0]!.index + 1);
    assertEquals(node.stats.proposalsCommitted, 3);
    await group.stop("a");
    await group.start("a");
    await group.leader();
    await group.agree(["x", "y", "z"]);
    await group.close();
  });

  it("compacts its log and restarts from the newest snapshot", async () => {
    const group = new Group();
    await group.bootstrap(["a"], { snapshotEntries: 10, trailingEntries: 2 });
    const node = await group.leader();
    const lines = Array.from({ length: 35 }, (_, i) => `${i}`);
    for (const text of lines) await group.time.value(node.propose(line(text)));
    await group.time.until("a snapshot", () => (node.status.snapshot?.index ?? 0) >= 30);
    await group.time.until("the log is compacted", () => node.stats.log.firstIndex > 20);
    await group.stop("a");
    const again = await group.start("a");
    assert((again.status.snapshot?.index ?? 0) >= 30);
    await group.leader();
    await group.agree(lines);
    await group.close();
  });

  it("accepts a repeated bootstrap only with the same list", async () => {
    const group = new Group();
    await group.bootstrap(["a"]);
    await group.leader();
    await group.stop("a");
    await assertRejects(
      () => group.start("a", { bootstrap: initialVoters(["a", "b"]) }),
      AlreadyBootstrappedError,
    );
    await group.start("a", { bootstrap: initialVoters(["a"]) });
    await group.leader();
    await group.close();
  });

  it("refuses to bootstrap after voting in another group", async () => {
    const group = new Group();
    const log = new MemoryLogStore();
    const hardState = { term: 3, votedFor: "x", commit: 0 };
    await log.open();
    await log.persist({ type: "persist", token: 1, entries: [], hardState, sync: true });
    await log.close();
    const error = await assertRejects(
      () => group.start("a", { log: new MemoryLogStore(log), bootstrap: initialVoters(["a"]) }),
      AlreadyBootstrappedError,
    );
    assert(error.message.includes("it waits to be added there"));
    const node = await group.start("a", { log: new MemoryLogStore(log) });
    assertEquals([node.status.role, node.status.term], ["follower", 3]);
    await group.close();
  });

  it("does not mix with a group that was bootstrapped with another list", async () => {
    const group = new Group();
    const alone = await group.start("c", { bootstrap: initialVoters(["c"]) }); // omits a and b
    await group.leader(["c"]);
    await group.time.value(alone.propose(line("mine")));
    const refusals: string[] = [];
    alone.events.addEventListener("refused", ({ detail }) => refusals.push(detail.detail));
    for (const id of ["a", "b"]) await group.start(id, { bootstrap: initialVoters(abc) });
    // Both logs have the same terms and indexes, so the next term's appends would match on c.
    for (const text of ["x", "y"]) {
      const leader = await group.leader(["a", "b"]);
      await group.time.value(leader.propose(line(text)));
      await group.time.value(leader.transferLeadership(leader.id === "a" ? "b" : "a"));
    }
    await group.agree(["x", "y"], ["a", "b"]);
    await group.time.pass(1_000);
    await group.agree(["mine"], ["c"]);
    assertEquals([alone.status.role, alone.failure], ["leader", undefined]);
    assert(
      refusals.some((detail) => detail.includes("bootstrapped with other members")),
      refusals[0],
    );
    await group.close();
  });

  it("rejects invalid options", async () => {
    const group = new Group();
    await assertRejects(() => group.start("a", { electionTimeoutMs: 5 }), RangeError);
    await assertRejects(() => group.start("b", { maxBatchBytes: 0.5 }), RangeError);
    await assertRejects(() => group.start("c", { bootstrap: initialVoters(["x"]) }), RangeError);
    await assertRejects(() => group.start("d", { sesion: 1 } as never), TypeError);
  });

  it("waits to be added when it was not bootstrapped", async () => {
    const group = new Group();
    const node = await group.start("a");
    await group.time.pass(1_000);
    assertEquals([node.status.role, node.status.term], ["follower", 0]);
    assertEquals((await refused(group, node.propose(line("x")))).reason, "notLeader");
    await group.close();
  });
});

describe("RaftNode in a group", () => {
  it("replicates commands, and returns a leader hint on followers", async () => {
    const group = new Group();
    await group.bootstrap(abc);
    const leader = await group.leader();
    await group.time.value(leader.propose(line("x")));
    await group.agree(["x"]);
    const [other] = group.others(leader);
    const error = await refused(group, other!.propose(line("y")));
    assertEquals([error.outcome, error.reason], ["not-proposed", "notLeader"]);
    assertEquals(error.leader, { id: leader.id, address: `${leader.id}:1` });
    await group.close();
  });

  it("forwards proposals across a leader change", async () => {
    const group = new Group();
    await group.bootstrap(abc, { forwardProposals: true });
    const leader = await group.leader();
    const [other] = group.others(leader);
    const { result } = await group.time.value(other!.propose(line("x")));
    assertEquals(result, 1);
    group.isolate(leader.id);
    const pending = ["y", "z"].map((text) => other!.propose(line(text)));
    const results = await group.time.value(Promise.all(pending));
    assertEquals(results.map(({ result }) => result), [2, 3]);
    group.heal(leader.id);
    await group.agree(["x", "y", "z"]);
    await group.close();
  });

  it("elects a new leader and drops the old one's uncommitted proposal", async () => {
    const group = new Group();
    await group.bootstrap(abc);
    const old = await group.leader();
    await group.time.value(old.propose(line("x")));
    group.isolate(old.id);
    const lost = old.propose(line("lost"), { timeoutMs: 30_000 });
    lost.catch(() => {});
    const rest = abc.filter((id) => id !== old.id);
    const leader = await group.leader(rest);
    assert(leader !== old);
    await group.time.value(leader.propose(line("y")));
    group.heal(old.id);
    const error = await refused(group, lost);
    assertEquals([error.outcome, error.reason], ["dropped", "superseded"]);
    await group.agree(["x", "y"]);
    await group.close();
  });

  it("completes a truncated proposal that a later leader commits (Figure 8)", async () => {
    const group = new Group();
    const slow = new Set<string>();
    const options = (id: string) => ({
      bootstrap: initialVoters(five),
      wrapLog: (log: LogStore): LogStore => {
        let stuck = false;
        return wrapped(log, {
          persist: (effect) => {
            stuck ||= slow.has(id) && effect.entries.length > 0;
            return stuck ? new Promise(() => {}) : log.persist(effect);
          },
        });
      },
    });
    for (const id of five) await group.start(id, options(id));
    const old = await group.leader();
    await group.time.value(old.propose(line("x")));
    await group.agree(["x"]);
    const [witness, ...rest] = group.others(old);
    // The old leader replicates y to one follower.
    for (const { id } of rest) group.isolate(id);
    const pending = old.propose(line("y"), { timeoutMs: 50_000 });
    const { lastIndex } = old.status;
    await group.time.until("y is replicated", () => witness!.status.lastIndex > lastIndex);
    // The others elect a leader whose no-op is durable only on the old leader, where it replaces y.
    for (const { id } of [old, witness!]) group.isolate(id);
    for (const { id } of rest) {
      slow.add(id);
      group.heal(id);
    }
    const interim = await group.leader(rest.map(({ id }) => id));
    group.heal(old.id);
    await group.time.until("y is truncated", () => old.status.leader?.id === interim.id);
    await group.time.pass(50);
    assertEquals(old.status.lastIndex, lastIndex + 1);
    group.isolate(old.id);
    // A node with y does not vote for one without it.
    slow.clear();
    for (const { id } of rest) await group.stop(id);
    group.heal(witness!.id);
    for (const { id } of rest.slice(0, 2)) await group.start(id, options(id));
    await group.time.until("the witness leads", () => witness!.status.role === "leader");
    await group.start(rest[2]!.id, options(rest[2]!.id));
    group.heal(old.id);
    assertEquals((await group.time.value(pending)).result, 2);
    await group.agree(["x", "y"]);
    await group.close();
  });

  it("reports `unknown` when a proposal times out", async () => {
    const group = new Group();
    await group.bootstrap(abc);
    const leader = await group.leader();
    await group.time.value(leader.propose(line("x")));
    group.isolate(leader.id);
    const error = await refused(group, leader.propose(line("?"), { timeoutMs: 50 }));
    assertEquals([error.outcome, error.reason], ["unknown", "timeout"]);
    await group.close();
  });

  it("serves linearizable reads everywhere, and none without a majority", async () => {
    const group = new Group();
    await group.bootstrap(abc);
    const leader = await group.leader();
    const { index } = await group.time.value(leader.propose(line("x")));
    for (const node of group.nodes) {
      const at = await group.time.value(node.readIndex());
      assert(at >= index);
      assertEquals(group.members.get(node.id)!.journal.lines, ["x"]);
    }
    await group.time.value(leader.verifyLeader());
    const [one, two] = group.others(leader);
    await group.stop(one!.id);
    await group.stop(two!.id);
    const { error } = await group.time.settled(leader.readIndex({ timeoutMs: 300 }));
    assert(error instanceof ReadError);
    const { error: late } = await group.time.settled(leader.verifyLeader({ timeoutMs: 300 }));
    assert(late instanceof ReadError);
    await group.close();
  });

  it("reports the leader on every node, and hints only at other nodes", async () => {
    const group = new Group();
    await group.bootstrap(abc);
    const leader = await group.leader();
    await group.time.until(
      "all members know the leader",
      () => group.others(leader).every(({ status }) => status.leader !== undefined),
    );
    const [address] = initialVoters([leader.id]).map(({ address }) => address);
    for (const { status } of [leader, ...group.others(leader)]) {
      assertEquals(status.leader, { id: leader.id, address });
    }
    await leader.close();
    assertEquals(leader.status.leader, undefined);
    const { error } = await group.time.settled(leader.propose(line("x")));
    assertEquals((error as ProposalError).leader, undefined);
    await group.close();
  });

  it("names the leader in its error messages", async () => {
    const group = new Group();
    await group.bootstrap(abc);
    const early = await refused(group, group.node("a").propose(line("x")));
    assertStringIncludes(early.message, "(notLeader, not-proposed): no leader is known yet");
    const leader = await group.leader();
    const [other] = group.others(leader);
    await group.time.until("it follows", () => other!.status.leader !== undefined);
    const { message } = await refused(group, other!.propose(line("x")));
    assertStringIncludes(message, `: ${leader.id} leads, at ${leader.id}:1`);
    const { error } = await group.time.settled(other!.verifyLeader());
    assertStringIncludes((error as ReadError).message, `: ${leader.id} leads, at ${leader.id}:1`);
    await group.close();
  });

  it("rejects a command that is not a Uint8Array", async () => {
    const group = new Group();
    await group.bootstrap(["a"]);
    const node = await group.leader();
    for (const command of ["x", { x: 1 }, [1]]) {
      const { error } = await group.time.settled(node.propose(command as never));
      assert(error instanceof TypeError, String(error));
      assertStringIncludes(error.message, "'command' must be a Uint8Array");
    }
    await group.close();
  });

  it("fails verifyLeader() when a new leader serves the read", async () => {
    const group = new Group();
    let isHeld = false;
    const held: (() => void)[] = [];
    const defer = (callback: () => void) =>
      isHeld ? void held.push(callback) : void setImmediate(callback);
    await group.bootstrap(abc, { defer });
    const leader = await group.leader();
    isHeld = true;
    const verified = group.time.settled(leader.verifyLeader());
    isHeld = false;
    await group.time.value(leader.transferLeadership());
    await group.time.until("it follows", () => leader.status.leader !== undefined);
    for (const callback of held) callback();
    const { error } = await verified;
    assertEquals((error as ReadError).reason, "notLeader");
    await group.close();
  });

  it("serves reads after a restart, though nothing is left to apply", async () => {
    const group = new Group();
    await group.bootstrap(abc);
    const leader = await group.leader();
    const { index } = await group.time.value(leader.propose(line("x")));
    await group.agree(["x"]);
    const [other] = group.others(leader);
    await group.time.value(other!.snapshot());
    await group.stop(other!.id);
    const again = await group.start(other!.id);
    assert(await group.time.value(again.readIndex()) >= index);
    assertEquals(again.stats.entriesApplied, 0);
    assertEquals(group.members.get(other!.id)!.journal.lines, ["x"]);
    await group.close();
  });

  it("applies a command with a session once across leader changes", async () => {
    const group = new Group();
    await group.bootstrap(abc);
    const old = await group.leader();
    const session = { client: "me", sequence: 1 };
    const first = await group.time.value(old.propose(line("x"), { session }));
    await group.stop(old.id);
    const leader = await group.leader(abc.filter((id) => id !== old.id));
    const again = await group.time.value(leader.propose(line("x"), { session }));
    assertEquals([first.result, again.result], [1, 1]);
    assert(again.index > first.index);
    await group.agree(["x"], [leader.id]);
    await group.close();
  });

  it("applies a forwarded command once when retried on any node after a lost response", async () => {
    const group = new Group();
    let toIsolate: string | undefined;
    const wrapLog = (log: LogStore): LogStore =>
      wrapped(log, {
        persist: (effect) => {
          // The leader writes the command first, before any follower has it.
          if (toIsolate !== undefined && effect.entries.length > 0) group.isolate(toIsolate);
          return log.persist(effect);
        },
      });
    await group.bootstrap(abc, { forwardProposals: true, wrapLog });
    const leader = await group.leader();
    const [follower, other] = group.others(leader);
    const session = { client: "caller", sequence: 1 };
    toIsolate = follower!.id;
    const first = follower!.propose(line("x"), { session, timeoutMs: 300 });
    const error = await refused(group, first);
    assertEquals([error.outcome, error.reason], ["unknown", "timeout"]);
    const again = await group.time.value(other!.propose(line("x"), { session }));
    assertEquals(again.result, 1);
    toIsolate = undefined;
    group.heal(follower!.id);
    const third = await group.time.value(follower!.propose(line("x"), { session }));
    assertEquals(third.result, 1);
    await group.agree(["x"]);
    await assertRejects(
      () => follower!.propose(line("y"), { session: { client: "", sequence: 1 } }),
      RangeError,
    );
    await group.close();
  });

  it("rejects invalid timeouts", async () => {
    const group = new Group();
    await group.bootstrap(["a"]);
    const node = await group.leader();
    for (const timeoutMs of [NaN, -1, "5" as never]) {
      const message = `'timeoutMs' must be a number of at least 0: current value is ${timeoutMs}`;
      await assertRejects(() => node.propose(line("x"), { timeoutMs }), RangeError, message);
      await assertRejects(() => node.readIndex({ timeoutMs }), RangeError, message);
      await assertRejects(() => node.transferLeadership("a", { timeoutMs }), RangeError, message);
    }
    const enqueueTimeoutMs = NaN;
    await assertRejects(() => node.barrier({ enqueueTimeoutMs }), RangeError, "'enqueueTimeoutMs'");
    await group.close();
  });

  it("transfers leadership", async () => {
    const group = new Group();
    await group.bootstrap(abc);
    const leader = await group.leader();
    const [other] = group.others(leader);
    await group.time.value(leader.transferLeadership(other!.id));
    await group.time.until("the successor leads", () => other!.status.role === "leader");
    const { error } = await group.time.settled(leader.transferLeadership("missing"));
    assert(error instanceof TransferError);
    group.isolate(leader.id);
    const from = group.time.now();
    const late = await group.time.settled(
      other!.transferLeadership(leader.id, { timeoutMs: 20 }),
    );
    assertEquals((late.error as TransferError).reason, "timeout");
    assert(group.time.now() - from < 50, "the call times out before the core does");
    await group.close();
  });

  it("resolves a barrier after all earlier proposals", async () => {
    const group = new Group();
    await group.bootstrap(abc);
    const leader = await group.leader();
    const proposals = ["x", "y"].map((text) => leader.propose(line(text)));
    const index = await group.time.value(leader.barrier());
    assertEquals(group.members.get(leader.id)!.journal.lines, ["x", "y"]);
    assert((await Promise.all(proposals)).every((one) => one.index < index));
    await group.close();
  });

  it("notifies watchers and listeners", async () => {
    const group = new Group();
    await group.bootstrap(abc);
    const leader = await group.leader();
    const [other] = group.others(leader);
    const seen: string[] = [];
    other!.events.addEventListener("role", ({ detail }) => seen.push(detail.role));
    const watching = (async () => {
      for await (const { role } of other!.watch()) if (role === "leader") return role;
      return "ended";
    })();
    await group.stop(leader.id);
    await group.stop(group.others(leader).find((node) => node !== other)!.id);
    await group.start(leader.id);
    const led = await group.leader([leader.id, other!.id]);
    if (led !== other) await group.time.value(led.transferLeadership(other!.id));
    assertEquals(await group.time.value(watching), "leader");
    assert(seen.includes("leader"));
    await group.close();
  });
});
