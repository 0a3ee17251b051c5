// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Group, initialVoters, line, wrapped } from "../node/_harness_nodes.ts";
import { ProposalError } from "../errors.ts";
import type { LogStore } from "../log_store.ts";
import { RaftTransport } from "../transport/raft_transport.ts";
import type { Forwarded } from "../wire/proposal_codec.ts";
import { encodeCommand } from "./command.ts";

const abc = ["a", "b", "c"];

/** A bare transport that forwards commands like a follower. */
function forwarder(group: Group, id: string, to: string) {
  const replies: Forwarded[] = [];
  const receivedTypes = new Set<string>();
  const transport = new RaftTransport({
    transport: group.transport(`${id}:1`),
    clock: group.time,
    random: () => 0.5,
    cluster: "test",
    id,
    address: `${id}:1`,
    limits: { minBackoffMs: 5, maxBackoffMs: 20 },
    handlers: {
      message: ({ type }) => receivedTypes.add(type),
      forwarded: (_, forwarded) => replies.push(forwarded),
      snapshot: () => Promise.reject(new Error("unexpected snapshot")),
      snapshotReceived: () => {},
      unreachable: () => {},
      admit: () => Promise.resolve(undefined),
      refused: () => {},
      full: () => false,
    },
  });
  transport.serve();
  transport.members(new Map([[to, `${to}:1`]]));
  let request = 0;
  const propose = (text: string) => {
    const data = encodeCommand(line(text), { client: id, sequence: ++request });
    transport.forward(to, { type: "propose", request, data });
  };
  return { replies, receivedTypes, propose, transport };
}

async function refused<T>(group: Group, promise: Promise<T>): Promise<readonly string[]> {
  const { error } = await group.time.settled(promise);
  assert(error instanceof ProposalError, `a ProposalError: current value is ${error}`);
  return [error.outcome, error.reason];
}

describe("NodeRuntime", () => {
  it("does not append a command forwarded by a non-member", async () => {
    const group = new Group();
    await group.bootstrap(abc);
    const leader = await group.leader();
    const refusals: string[] = [];
    leader.events.addEventListener("refused", ({ detail }) => refusals.push(detail.reason));
    const { replies, propose, transport } = forwarder(group, "outsider", leader.id);
    propose("x");
    await group.time.until("a reply arrives", () => replies.length > 0);
    assertEquals(replies, [{
      type: "proposeReply",
      request: 1,
      reason: "notLeader",
      leader: leader.id,
    }]);
    assertEquals(refusals, ["forwarded"]);
    await group.time.value(leader.propose(line("y")));
    await group.agree(["y"]);
    await transport.close();
    await group.close();
  });

  it("rejects an oversized forwarded command without failing its neighbors", async () => {
    const group = new Group();
    const options = {
      bootstrap: initialVoters(abc),
      maxCommandBytes: 100,
      transportLimits: { minBackoffMs: 5, maxBackoffMs: 20, maxEntryBytes: 100_000 },
    };
    for (const id of ["a", "b"]) await group.start(id, options);
    const leader = await group.leader();
    const { replies, receivedTypes, propose, transport } = forwarder(group, "c", leader.id);
    await group.time.until("the leader has a stream to it", () => receivedTypes.has("heartbeat"));
    propose("x");
    propose("y".repeat(1_000));
    propose("z");
    await group.agree(["x", "z"], ["a", "b"]);
    await group.time.until("a reply arrives", () => replies.length > 0);
    assertEquals(replies, [{
      type: "proposeReply",
      request: 2,
      reason: "tooLarge",
      leader: leader.id,
    }]);
    await transport.close();
    await group.close();
  });

  it("reports `unknown` for proposals covered by a received snapshot", async () => {
    const group = new Group();
    await group.bootstrap(abc, { snapshotEntries: 5, trailingEntries: 0 });
    const old = await group.leader();
    await group.time.value(old.propose(line("x")));
    group.isolate(old.id);
    const lost = old.propose(line("lost"), { timeoutMs: 50_000 });
    lost.catch(() => {});
    await group.time.until("the entry is in the local log", () => old.status.lastIndex >= 4);
    const leader = await group.leader(abc.filter((id) => id !== old.id));
    for (let i = 0; i < 20; i++) await group.time.value(leader.propose(line(`${i}`)));
    await group.time.until("the log is compacted", () => leader.stats.log.firstIndex > 10);
    const before = group.time.now();
    group.heal(old.id);
    assertEquals(await refused(group, lost), ["unknown", "snapshot"]);
    assert(group.time.now() - before < 10_000);
    await group.close();
  });

  it("completes new proposals after a snapshot replaced a longer log", async () => {
    const group = new Group();
    await group.bootstrap(abc, { snapshotEntries: 5, trailingEntries: 0 });
    const old = await group.leader();
    await group.time.value(old.propose(line("x")));
    group.isolate(old.id);
    const lost = Array.from({ length: 50 }, () => old.propose(line("lost"), { timeoutMs: 5_000 }));
    const outcomes = Promise.allSettled(lost);
    const leader = await group.leader(abc.filter((id) => id !== old.id));
    for (let i = 0; i < 20; i++) await group.time.value(leader.propose(line(`${i}`)));
    await group.time.until("the log is compacted", () => leader.stats.log.firstIndex > 10);
    group.heal(old.id);
    await group.time.value(outcomes);
    assertEquals(old.stats.snapshots.received, 1);
    await group.time.value(leader.transferLeadership(old.id));
    await group.time.until("it leads again", () => old.status.role === "leader");
    assertEquals((await group.time.value(old.propose(line("y")))).result, 22);
    await group.close();
  });

  it("applies a forwarded command once when a snapshot hides it and its session expires", async () => {
    const group = new Group();
    let toIsolate: string | undefined;
    const wrapLog = (log: LogStore): LogStore =>
      wrapped(log, {
        persist: (effect) => {
          // The leader writes the command first, so the forwarder never receives it.
          if (toIsolate !== undefined && effect.entries.length > 0) group.isolate(toIsolate);
          return log.persist(effect);
        },
      });
    const options = { forwardProposals: true, wrapLog, snapshotEntries: 50, trailingEntries: 0 };
    await group.bootstrap(abc, options);
    const leader = await group.leader();
    const [follower, other] = group.others(leader);
    await group.time.value(follower!.propose(line("w")));
    toIsolate = follower!.id;
    const pending = follower!.propose(line("x"), { enqueueTimeoutMs: 50_000, timeoutMs: 50_000 });
    pending.catch(() => {});
    const lines = (id: string) => group.members.get(id)!.journal.lines;
    await group.time.until("x is applied", () => lines(other!.id).includes("x"));
    toIsolate = undefined;
    // Overflow the session table.
    const otherClients = Array.from(
      { length: 4_200 },
      (_, i) => leader.propose(line("s"), { session: { client: `client ${i}`, sequence: 1 } }),
    );
    await group.time.value(Promise.all(otherClients));
    await group.time.until("the log is compacted", () => leader.stats.log.firstIndex > 4_000);
    assertEquals(lines(follower!.id), ["w"]);
    group.heal(follower!.id);
    assertEquals(await refused(group, pending), ["unknown", "sessionExpired"]);
    assertEquals(lines(follower!.id).filter((text) => text === "x").length, 1);
    await group.close();
  });

  it("applies the first forwarded command once when its session expires between attempts", async () => {
    const group = new Group();
    await group.bootstrap(abc, { forwardProposals: true });
    const leader = await group.leader();
    await group.time.value(leader.propose(line("w")));
    await group.agree(["w"]);
    const follower = group.others(leader)[0]!;
    const { promise, resolve } = Promise.withResolvers<void>();
    group.members.get(follower.id)!.journal.blocker = promise; // blocks apply, so the follower retries
    const pending = follower.propose(line("x"), { timeoutMs: 50_000 });
    const xs = () =>
      group.members.get(leader.id)!.journal.lines.filter((text) => text === "x").length;
    await group.time.until("x is applied", () => xs() === 1);
    const otherClients = Array.from(
      { length: 4_200 },
      (_, i) => leader.propose(line("s"), { session: { client: `client ${i}`, sequence: 1 } }),
    );
    await group.time.value(Promise.all(otherClients));
    const { lastIndex } = leader.status;
    await group.time.until("a retry is committed", () => leader.status.commitIndex > lastIndex);
    resolve();
    assertEquals((await group.time.value(pending)).result, 2);
    await group.time.pass(500);
    assertEquals(xs(), 1);
    await group.close();
  });
});
