// @ts-nocheck: test code
/**
 * Each place where the toolkit calls users' code, with each way in which that code can misbehave.
 *
 * @module
 */
import { assert, assertEquals, assertStringIncludes, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { scuttlebutt } from "../gossip/scuttlebutt/scuttlebutt.ts";
import { swim } from "../gossip/swim/swim.ts";
import { SILENT } from "../kit/logger.ts";
import { Node } from "../membership/node.ts";
import { MAX_CHUNK_WAIT_MS } from "../raft/driver/snapshot_chunks.ts";
import { initialVoters, Journal, line, refused, VirtualTime } from "../raft/node/_harness_nodes.ts";
import { wrapped } from "../raft/node/_harness_nodes.ts";
import { alone, inResults, session } from "../raft/node/_harness_user_code.ts";
import { startFaulty, withGroup } from "../raft/node/_harness_user_code.ts";
import { ring, sharder, xxh64 } from "../shard/mod.ts";
import { memoryNetwork } from "../transport/memory/memory.ts";
import { shareTransport } from "../transport/shared.ts";
import { FAULTS, misbehaving } from "./support/user_code.ts";

const [NEVER, WRONG_TYPE] = [FAULTS["never settles"], FAULTS["returns a wrong type"]];
/** Few timers fire while minutes pass. */
const SLOW = { heartbeatIntervalMs: 5_000, electionTimeoutMs: 20_000, timeoutMs: 30_000 };
const [A, B] = ["10.0.0.1:80", "10.0.0.2:80"];

/** The outcome that each place must have, and the places, as `part.method`. */
const TABLE = [
  ["a RaftNode commits and restarts", commitsAndRestarts, [
    "results.encode",
    "snapshots.retain",
    "log.compact",
    "snapshots.close",
    "transport.close",
  ]],
  ["a retry gets a result or resultLost", answersRetry, ["results.decode"]],
  ["a RaftNode reports a failed snapshot and keeps its log", keepsLog, [
    "stateMachine.snapshot",
    "snapshots.create",
    "snapshots.latest",
    "sink.write",
    "sink.commit",
  ]],
  ["a Raft group replicates", replicates, ["transport.dial", "logger.debug"]],
  ["a Raft member closes", closes, ["conn.abort"]],
  ["a node fails to start or names the cause", namesFailedServe, [
    "raft.transport.serve",
    "gossip.transport.serve",
    "shared.transport.serve",
  ]],
  ["a Node exchanges its state again afterwards", exchangesAgain, [
    "conn.abort",
    "conn.setReadDeadline",
    "core.step",
    "core.reader",
  ]],
  ["the caller gets no promise", getsNoPromise, [
    "algorithm.place",
    "placement.update",
    "placement.project",
    "options.describe",
    "hash.stream",
    "stream.write",
    "strategy.create",
    "strategy.newName",
  ]],
  ["a new member catches up afterwards", catchesUp, [
    "leader.snapshots.read",
    "leader.source.close",
    "leader.conn.write",
    "leader.conn.read",
    "learner.snapshots.latest",
    "learner.snapshots.receive",
    "learner.sink.write",
    "learner.snapshots.read",
    "learner.source.close",
  ]],
  ["a RaftNode halts or names the cause", haltsOrNames, ["stateMachine.apply", "log.persist"]],
  ["a new member halts or names the cause", haltsInRestore, ["learner.stateMachine.restore"]],
  ["a slow call is logged", logsSlowCall, ["leader.log.remember"]],
  ["RaftNode.open() fails or names the cause, and loses nothing", failsToOpen, [
    "log.open",
    "snapshots.open",
    "snapshots.read",
    "stateMachine.restore",
    "stateMachine.appliedIndexOnDisk",
  ]],
  ["a Node is joined and stops", isJoinedAndStops, [
    "discovery.discover",
    "resolver.resolve4",
    "resolver.resolve6",
    "logger.info",
    "logger.warn",
    "hash.hash",
    "transport.send",
    "transport.dial",
    "transport.close",
    "node.observer",
  ]],
  ["a Node that advertises a host name fails to start", failsToStart, ["resolver.resolve4"]],
];

for (const [outcome, check, places] of TABLE) {
  describe(`${outcome} if`, () => {
    for (const place of places) {
      for (const [name, misbehave] of Object.entries(FAULTS)) {
        // A write that returns at once is indistinguishable from one that has worked.
        if (place === "sink.write" && misbehave === WRONG_TYPE) continue;
        // Creating a sharder reads nothing of these results.
        const isUnread = ["stream.write", "options.describe", "placement.project"].includes(place);
        if (isUnread && misbehave === WRONG_TYPE) {
          continue;
        }
        const [method, part, member] = place.split(".").reverse();
        const fault = { isOn: true, calls: 0 };
        const wrap = (target) => misbehaving(target, method, misbehave, fault);
        const row = { member, part, method, misbehave, fault, wrap };
        it(`${place}() ${name}`, () => withGroup((group) => check(group, row)));
      }
    }
  });
}

/** A logger, and its warnings with their errors. */
function recorder() {
  const warnings = [];
  const warn = (message, { error }) => warnings.push(`${message} ${error?.message}`);
  return { warnings, logger: { ...SILENT, warn } };
}

/** Waits for longer than any deadline of a store's call. */
async function untilLate({ time }, seen) {
  for (let ms = 0; ms < MAX_CHUNK_WAIT_MS && !seen(); ms += 10_000) await time.pass(10_000);
  return await time.until("the deadline has passed", seen);
}

/** The options of a Raft member with the misbehaving part. */
function raftOptions(group, id, { part, wrap }, stateMachine = new Journal()) {
  const options = {
    stateMachine: () => ({ stateMachine: wrap(stateMachine) }),
    log: () => ({ wrapLog: wrap }),
    snapshots: () => ({ wrapSnapshots: wrap }),
    sink: () => ({ wrapSnapshots: (store) => inResults(store, "receive", wrap) }),
    source: () => ({ wrapSnapshots: (store) => inResults(store, "read", wrap) }),
    transport: () => ({ transport: wrap(group.transport(`${id}:1`)) }),
    conn: () => ({ transport: inResults(group.transport(`${id}:1`), "dial", wrap) }),
    logger: () => ({ logger: wrap({ ...SILENT }) }),
  };
  return options[part]();
}

async function commitsAndRestarts(group, { part, method, misbehave }) {
  const limits = { snapshotEntries: 4, trailingEntries: 0 };
  const { node, fault } = await startFaulty(group, part, method, misbehave, limits);
  const lines = [..."abcdefghi"];
  for (const [at, text] of lines.entries()) {
    await group.time.value(node.propose(line(text), session(at + 1)));
  }
  await group.time.settled(group.stop("a"));
  assertEquals([node.failure, fault.calls > 0], [undefined, true]);
  await group.start("a", { ...alone, transport: group.transport("a:2") });
  await group.agree(lines);
}

async function answersRetry(group, { part, method, misbehave }) {
  const { node } = await startFaulty(group, part, method, misbehave);
  await group.time.value(node.propose(line("a"), session(1)));
  const { value, error } = await group.time.settled(node.propose(line("a"), session(1)));
  assertEquals(value?.result ?? error.reason, misbehave === WRONG_TYPE ? 7 : "resultLost");
}

async function keepsLog(group, { part, method, misbehave }) {
  const limits = { ...SLOW, snapshotEntries: 4, trailingEntries: 0 };
  const { node } = await startFaulty(group, part, method, misbehave, limits);
  const lines = [..."abcdefghi"];
  for (const text of lines) await group.time.value(node.propose(line(text)));
  await untilLate(group, () => node.status.snapshotError);
  assertEquals(group.members.get("a").log.stats.firstIndex, 1);
  assertEquals(node.failure, undefined);
  await group.stop("a");
  await group.start("a", alone);
  await group.agree(lines);
}

async function replicates(group, row) {
  const options = { bootstrap: initialVoters(["a", "b", "c"]), logger: SILENT };
  const a = await group.start("a", { ...options, ...raftOptions(group, "a", row) });
  for (const id of "bc") await group.start(id, options);
  await group.time.value((await group.leader()).propose(line("a")));
  await group.time.pass(1_000);
  assertEquals([a.failure, row.fault.calls > 0], [undefined, true]);
  row.fault.isOn = false;
  await group.agree(["a"]);
}

async function closes(group, row) {
  const options = { bootstrap: initialVoters(["a", "b"]), logger: SILENT };
  await group.start("a", { ...options, ...raftOptions(group, "a", row) });
  await group.start("b", options);
  await group.time.value((await group.leader()).propose(line("a")));
  await group.stop("a");
  assert(row.fault.calls > 0);
}

async function namesFailedServe(group, { member, misbehave, fault, wrap }) {
  const { warnings, logger } = recorder();
  const transport = wrap(group.transport(A));
  const own = member === "shared" ? shareTransport(transport).gossip : transport;
  const options = { name: "a", clusterName: "test", advertiseAddr: A, clock: group.time };
  const node = member !== "raft" && new Node({ ...options, logger, transport: own });
  const started = node ? node.start([]) : group.start("a", { ...alone, logger, transport });
  const { error } = await group.time.settled(started);
  await group.time.pass(100);
  // A shared transport belongs to no node, and so logs to the console.
  if (misbehave === FAULTS.throws || (misbehave === FAULTS.rejects && member !== "shared")) {
    const told = [error?.message, node && node.health.lastError?.message, ...warnings];
    assertStringIncludes(told.join(), "database is locked");
  }
  if (node) await group.time.value(node.stop());
  assertEquals(fault.calls, 1);
}

async function exchangesAgain({ time: clock }, { part, fault, wrap }) {
  const network = memoryNetwork();
  const shared = { clusterName: "test", clock, logger: SILENT };
  const inner = network.transport(A);
  const serve = (handlers) =>
    inner.serve({ ...handlers, connection: (conn) => handlers.connection(wrap(conn)) });
  const options = part === "conn" ? { transport: wrapped(inner, { serve }) } : {
    transport: inner,
    gossip: { name: "own", create: (context) => wrap(swim().create(context)) },
  };
  fault.isOn = false;
  const a = new Node({ ...shared, name: "a", advertiseAddr: A, ...options });
  const b = new Node({ ...shared, name: "b", advertiseAddr: B, transport: network.transport(B) });
  await clock.value(a.start([]));
  fault.isOn = true;
  // A request that ends early makes the node reset its connection.
  await clock.settled(network.transport("10.0.0.3:80").dial(A).then((conn) => conn.close()));
  await clock.settled(b.start([A]));
  fault.isOn = false;
  await clock.value(b.start([A]));
  await clock.until("each knows the other", () => a.peers.length + b.peers.length === 4);
  for (const node of [a, b]) await clock.value(node.stop());
  assert(fault.calls > 0);
}

function getsNoPromise(_, { part, misbehave, fault, wrap }) {
  const peers = [{ name: "a", addr: A, self: false, state: "participant" }];
  const hashed = (hash) =>
    sharder(ring({ hash: { name: "own", hash: xxh64.hash, ...hash } }), peers);
  const own = { name: "own", place: (nodes) => wrap(wrapped(ring().place(nodes), { update })) };
  const update = (nodes) => own.place(nodes);
  const create = {
    algorithm: () => sharder(wrap(ring()), peers),
    placement: () => sharder(own, peers),
    options: () => sharder(ring(), peers, { describe: wrap({ describe() {} }).describe }),
    hash: () => hashed({ stream: wrap(xxh64).stream }),
    stream: () => hashed({ stream: () => wrap(xxh64.stream()) }),
    strategy: () =>
      new Node({
        advertiseAddr: A,
        clusterName: "test",
        transport: memoryNetwork().transport(A),
        gossip: wrap(scuttlebutt()),
      }),
  }[part];
  if (misbehave === NEVER || misbehave === FAULTS.rejects) {
    assertThrows(create, TypeError, "must be synchronous");
  } else assertThrows(create);
  assert(fault.calls > 0);
  return Promise.resolve();
}

/** Adds a learner that needs a snapshot, until the misbehaving method has been called. */
async function addLearner(group, row, logger = SILENT) {
  const optionsOf = (member, id) => ({
    ...SLOW,
    logger,
    trailingEntries: 0,
    ...(row.member === member && raftOptions(group, id, row)),
  });
  const leader = await group.start("a", { ...alone, ...optionsOf("leader", "a") });
  await group.leader();
  await group.time.value(leader.propose(line("a")));
  await group.time.value(leader.snapshot());
  const learner = await group.start("b", optionsOf("learner", "b"));
  await group.time.value(leader.addLearner("b", "b:1"));
  await group.time.until("the method is called", () => row.fault.calls > 0);
  row.fault.isOn = false;
  return { leader, learner };
}

async function catchesUp(group, row) {
  const { leader, learner } = await addLearner(group, row);
  await group.time.value(leader.propose(line("b")));
  await untilLate(group, () => group.members.get("b").journal.lines.join() === "a,b");
  assertEquals([leader.failure, learner.failure], [undefined, undefined]);
}

async function haltsOrNames(group, { part, method, misbehave }) {
  const { node } = await startFaulty(group, part, method, misbehave, { timeoutMs: 500 });
  const { reason, message } = await refused(group, node.propose(line("a")));
  assertEquals(reason, misbehave === NEVER ? "timeout" : "halted");
  if (reason === "timeout") assertStringIncludes(message, `${method}() has not ended`);
}

async function haltsInRestore(group, row) {
  const { learner } = await addLearner(group, row);
  const { error } = await group.time.settled(learner.readIndex());
  assertEquals(error.reason, row.misbehave === NEVER ? "timeout" : "halted");
  if (row.misbehave === NEVER) assertStringIncludes(error.message, "restore() has not ended");
}

async function logsSlowCall(group, row) {
  const { warnings, logger } = recorder();
  const { leader } = await addLearner(group, row, logger);
  if (row.misbehave !== NEVER) await group.agree(["a"]);
  else await untilLate(group, () => warnings.some((text) => text.includes("remember() has not")));
  assertEquals(leader.failure, undefined);
}

async function failsToOpen(group, row) {
  const node = await group.start("a", alone);
  await group.leader();
  await group.time.value(node.propose(line("a")));
  await group.time.value(node.snapshot());
  await group.stop("a");
  const stored = group.members.get("a");
  const { warnings, logger } = recorder();
  const stateMachine = Object.assign(new Journal(), { appliedIndexOnDisk: () => 0 });
  let hasFailed = false;
  group.start("a", { ...alone, logger, ...raftOptions(group, "a", row, stateMachine) })
    .catch(() => hasFailed = true);
  const isNamed = () => warnings.some((text) => text.includes(`${row.method}()`));
  await untilLate(group, () => hasFailed || (row.misbehave === NEVER && isNamed()));
  assert(row.fault.calls > 0);
  if (!hasFailed) group.members.set("a", stored); // the new stores are still open
  await group.start("a", { ...alone, transport: group.transport("a:2") });
  await group.agree(["a"]);
}

const none = () => Promise.resolve([]);
const resolver = { resolve4: none, resolve6: none, resolveSrv: none };

async function isJoinedAndStops(_, { part, method, misbehave, fault, wrap }) {
  const [clock, network] = [new VirtualTime(), memoryNetwork()];
  const shared = { clusterName: "test", clock, logger: SILENT };
  const transport = network.transport(A);
  const options = {
    discovery: () => ({ discovery: wrap({ source: "own", discover() {} }) }),
    resolver: () => ({ resolver: wrap(resolver) }),
    logger: () => ({ logger: wrap({ ...SILENT }) }),
    hash: () => ({ sharder: ring({ hash: wrap({ name: "own", hash: xxh64.hash }) }) }),
    transport: () => ({ transport: wrap(transport) }),
    node: () => ({}),
  }[part];
  fault.isOn = false;
  const a = new Node({ ...shared, name: "a", advertiseAddr: A, transport, resolver, ...options() });
  const b = new Node({ ...shared, name: "b", advertiseAddr: B, transport: network.transport(B) });
  fault.isOn = true;
  if (part === "node") {
    const { observer } = wrap({ observer() {} });
    a.observe(observer);
    a.addEventListener("peers", observer);
  }
  if (method !== "dial") await clock.value(b.start([]));
  const started = a.start([B, "peers.test:80"]);
  if (method !== "dial") await clock.value(started);
  else await clock.settled(started).then(() => clock.value(b.start([A])));
  // The failure of one source hides no other.
  if (part === "discovery") assertEquals(a.health.discovery.failures.length, 2);
  await clock.until("each knows the other", () => a.peers.length + b.peers.length === 4);
  await clock.settled(a.changeState("participant"));
  await clock.pass(2_000);
  if (method === "send" && misbehave === FAULTS.rejects) {
    assertStringIncludes(JSON.stringify(a.health.lastError), "database is locked");
  }
  await clock.value(a.stop());
  await clock.value(b.stop());
  assertEquals(a.health.phase, "stopped");
  assert(fault.calls > 0);
}

async function failsToStart({ time: clock }, { wrap }) {
  const node = new Node({
    name: "a",
    clusterName: "test",
    advertiseAddr: "a.test:80",
    transport: memoryNetwork().transport(A),
    resolver: wrap(resolver),
    logger: SILENT,
    clock,
  });
  const { error } = await clock.settled(node.start([]));
  assertStringIncludes(error.message, "'advertiseAddr' must resolve");
  await clock.value(node.stop());
}

describe("a Scuttlebutt node's changeState() ends with the cause if", () => {
  for (const name of ["throws", "rejects", "returns a wrong type"]) {
    it(`transport.send() ${name}`, async () => {
      const [clock, network] = [new VirtualTime(), memoryNetwork()];
      const fault = { isOn: false, calls: 0 };
      const gossip = scuttlebutt();
      const shared = { clusterName: "test", clock, logger: SILENT, gossip };
      const transport = misbehaving(network.transport(A), "send", FAULTS[name], fault);
      const a = new Node({ ...shared, name: "a", advertiseAddr: A, transport });
      const b = new Node({
        ...shared,
        name: "b",
        advertiseAddr: B,
        transport: network.transport(B),
      });
      await clock.value(b.start([]));
      await clock.value(a.start([B]));
      fault.isOn = true;
      let outcome = "waits";
      a.changeState("participant").then(() => outcome = "done", ({ message }) => outcome = message);
      await clock.pass(31_000);
      assertStringIncludes(outcome, name === "returns a wrong type" ? "packets" : "is locked");
      fault.isOn = false;
      await clock.value(a.changeState("terminating"));
      for (const node of [a, b]) await clock.value(node.stop());
    });
  }
});
