// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import type { ChangeOptions } from "./call_options.ts";
import { abc, Group, initialVoters, line, refused, wrapped } from "./_harness_nodes.ts";
import { decodeConfig } from "../core/group/config.ts";
import type { Entry } from "../core/entry.ts";
import type { ProposalError } from "../errors.ts";
import type { LogStore } from "../log_store.ts";

/**
 * Returns a group where a joint configuration commits after `begunAfterMs`, and the final one never
 * does.
 */
async function endlessJoint({ begunAfterMs = 0 } = {}) {
  const group = new Group();
  const beginsJoint = ({ kind, data }: Entry) =>
    kind === "config" && decodeConfig(data).votersOutgoing.length > 0;
  const endsJoint = ({ index, kind, data }: Entry) =>
    kind === "config" && index > 1 && decodeConfig(data).votersOutgoing.length === 0;
  const wrapLog = (log: LogStore) => {
    let isStalled = false;
    let begun: Promise<void> | undefined;
    return wrapped(log, {
      persist: (effect) => {
        isStalled ||= effect.entries.some(endsJoint);
        if (effect.entries.some(beginsJoint)) {
          begun ??= new Promise((resolve) => void group.time.setTimer(begunAfterMs, resolve));
        }
        if (isStalled) return new Promise(() => {});
        return begun === undefined ? log.persist(effect) : begun.then(() => log.persist(effect));
      },
    });
  };
  await group.bootstrap(abc, { wrapLog });
  await group.start("d", { wrapLog });
  const leader = await group.leader(abc);
  const replace = (options: ChangeOptions) =>
    leader.changeMembership([
      { type: "addVoter", id: "d", address: "d:1" },
      { type: "remove", id: group.others(leader)[0]!.id },
    ], options);
  return { group, replace };
}

/** Returns a signal that aborts when a listener is removed, between two phases of a call. */
function abortedOnRelease(): AbortSignal {
  const abort = new AbortController();
  const { signal } = abort;
  const release = signal.removeEventListener.bind(signal);
  signal.removeEventListener = (...listener: Parameters<typeof release>) => {
    release(...listener);
    abort.abort();
  };
  return signal;
}

/** Returns a group that has removed a stopped member. */
async function removedWhileOffline() {
  const group = new Group();
  await group.bootstrap(abc);
  const leader = await group.leader();
  const gone = group.others(leader)[0]!.id;
  await group.stop(gone);
  await group.time.value(leader.remove(gone));
  return { group, leader, gone };
}

describe("RaftNode membership", () => {
  it("adds a learner, promotes it and removes a voter", async () => {
    const group = new Group();
    await group.bootstrap(abc);
    const leader = await group.leader();
    await group.time.value(leader.propose(line("x")));
    await group.start("d");
    await group.time.value(leader.addLearner("d", "d:1"));
    await group.agree(["x"]);
    assertEquals(leader.status.config.learners, ["d"]);
    await group.time.until("the learner is known to have caught up", () => {
      const peer = leader.status.peers.find(({ id }) => id === "d");
      return peer !== undefined && peer.match === leader.status.lastIndex;
    });
    await group.time.value(leader.promote("d"));
    assertEquals(leader.status.config.voters, ["a", "b", "c", "d"]);
    const gone = group.others(leader).find(({ id }) => id !== "d")!.id;
    await group.time.value(leader.remove(gone));
    assertEquals(leader.status.config.voters.includes(gone), false);
    await group.time.value(leader.propose(line("y")));
    await group.agree(["x", "y"], [...group.members.keys()].filter((id) => id !== gone));
    await group.close();
  });

  it("reports `unknown` for a change that a listener proposes and aborts", async () => {
    const group = new Group();
    await group.bootstrap(["a"]);
    const leader = await group.leader();
    await group.time.value(leader.propose(line("x")));
    const abort = new AbortController();
    let failed: Promise<ProposalError> | undefined;
    leader.events.addEventListener("config", ({ detail }) => {
      if (!detail.committed || failed !== undefined) return;
      failed = refused(group, leader.addLearner("c", "c:1", { signal: abort.signal }));
      abort.abort();
    });
    await group.time.value(leader.addLearner("b", "b:1"));
    assertEquals((await failed!).outcome, "unknown");
    assertEquals(leader.status.config.learners, ["b", "c"]);
    await group.close();
  });

  it("accepts commands from a leader that exceed the local maxCommandBytes", async () => {
    const group = new Group();
    await group.start("a", { bootstrap: initialVoters(abc) });
    for (const id of ["b", "c"]) {
      await group.start(id, { bootstrap: initialVoters(abc), maxCommandBytes: 10 });
    }
    await group.time.value((await group.leader()).transferLeadership("a"));
    const long = "x".repeat(5_000);
    await group.time.value((await group.leader()).propose(line(long)));
    await group.agree([long]);
    await group.close();
  });

  it("replaces a voter atomically through joint consensus", async () => {
    const group = new Group();
    await group.bootstrap(abc);
    const leader = await group.leader();
    const gone = group.others(leader)[0]!.id;
    await group.start("d");
    const at = await group.time.value(leader.changeMembership([
      { type: "addVoter", id: "d", address: "d:1" },
      { type: "remove", id: gone },
    ]));
    const { config, configIndex, configCommitted } = leader.status;
    assertEquals([configIndex, configCommitted], [at, true]);
    assertEquals(config.voters, [...abc.filter((id) => id !== gone), "d"].sort());
    assertEquals(config.votersOutgoing, []);
    await group.close();
  });

  it("replicates to a member after its address is updated", async () => {
    const group = new Group();
    await group.bootstrap(abc);
    const leader = await group.leader();
    const { id } = group.others(leader)[0]!;
    await group.stop(id);
    await group.start(id, { address: "new:1", transport: group.transport("new:1") });
    await group.time.value(leader.propose(line("x")));
    const change = [{ type: "addVoter", id, address: "new:1" }] as const;
    await group.time.value(leader.changeMembership(change));
    await group.agree(["x"]);
    assertEquals(leader.status.config.voters, abc);
    await group.close();
  });

  it("does not report success while the configuration is still joint", async () => {
    const { group, replace } = await endlessJoint();
    const error = await refused(group, replace({ timeoutMs: 300 }));
    assertEquals([error.outcome, error.reason], ["unknown", "timeout"]);
    assert(
      error.message.includes("the joint configuration is committed, but the final one is not"),
      error.message,
    );
    await group.close();
  });

  it("applies one timeout to both phases of a joint change", async () => {
    const { group, replace } = await endlessJoint({ begunAfterMs: 200 });
    const begunAt = group.time.now();
    const error = await refused(group, replace({ timeoutMs: 300 }));
    assert(
      error.message.includes("the joint configuration is committed, but the final one is not"),
      error.message,
    );
    assertEquals(group.time.now() - begunAt, 300);
    await group.close();
  });

  it("reports an abort while joint as `aborted`", async () => {
    const { group, replace } = await endlessJoint();
    const signal = abortedOnRelease();
    const error = await refused(group, replace({ signal, timeoutMs: 300 }));
    assert(signal.aborted);
    assertEquals([error.outcome, error.reason], ["unknown", "aborted"]);
    assert(
      error.message.includes("the joint configuration is committed, but the final one is not"),
      error.message,
    );
    await group.close();
  });

  it("rejects a change with a stale expectedConfigIndex", async () => {
    const group = new Group();
    await group.bootstrap(abc);
    const leader = await group.leader();
    await group.time.value(leader.propose(line("x")));
    const { configIndex } = leader.status;
    await group.time.value(leader.addLearner("d", "d:1", { expectedConfigIndex: configIndex }));
    const error = await refused(
      group,
      leader.remove("d", { expectedConfigIndex: configIndex }),
    );
    assertEquals([error.outcome, error.reason], ["not-proposed", "configChanged"]);
    assertEquals((await refused(group, leader.promote("missing"))).reason, "configIllegal");
    await group.close();
  });

  it("replicates a removal to a member that returns soon", async () => {
    const { group, gone } = await removedWhileOffline();
    const node = await group.start(gone);
    await group.time.until(
      "it learns of its removal",
      () => !node.status.config.voters.includes(gone),
    );
    await group.time.pass(1_000);
    assertEquals([node.status.role, node.status.configCommitted], ["follower", true]);
    await group.close();
  });

  it("notifies a member removed while offline, and admits it once re-added", async () => {
    const { group, leader, gone } = await removedWhileOffline();
    const { term } = leader.status;
    await group.time.pass(2_000); // the leader stops replicating to it
    const node = await group.start(gone);
    const notices: string[] = [];
    node.events.addEventListener("refused", ({ detail }) => {
      if (detail.reason === "removed") notices.push(detail.detail);
    });
    await group.time.until("it is notified", () => notices.length > 0);
    assert(notices[0]!.startsWith(`Member '${gone}' was removed from the group`), notices[0]);
    await group.time.pass(1_000);
    assertEquals([node.status.role, node.status.leader], ["preCandidate", undefined]);
    assertEquals([leader.status.role, leader.status.term], ["leader", term]);
    await group.time.value(leader.addLearner(gone, `${gone}:1`));
    await group.time.value(leader.propose(line("x")));
    await group.agree(["x"]);
    await group.time.value(leader.promote(gone));
    const before = notices.length;
    await group.time.pass(1_000);
    assertEquals(notices.length, before);
    await group.close();
  });

  it("lets a leader remove itself", async () => {
    const group = new Group();
    await group.bootstrap(abc);
    const leader = await group.leader();
    await group.time.value(leader.propose(line("x")));
    await group.time.value(leader.remove(leader.id));
    const rest = abc.filter((id) => id !== leader.id);
    const next = await group.leader(rest);
    await group.time.value(next.propose(line("y")));
    await group.agree(["x", "y"], rest);
    await group.close();
  });
});
