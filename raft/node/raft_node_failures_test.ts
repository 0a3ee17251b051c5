// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { abc, Group, initialVoters, Journal, line, refused, wrapped } from "./_harness_nodes.ts";
import type { LogFields } from "../../kit/logger.ts";
import { AlreadyBootstrappedError, ReadError } from "../errors.ts";
import type { LogStore, SnapshotStore } from "../log_store.ts";
import type { RaftNodeOptions } from "./node_options.ts";
import { RaftNode } from "./raft_node.ts";

describe("RaftNode failure handling", () => {
  /** Fails every write while `fail` is set. */
  function failing(): { readonly wrapLog: (log: LogStore) => LogStore; fail: boolean } {
    const state = {
      fail: false,
      wrapLog: (log: LogStore): LogStore =>
        wrapped(log, {
          persist: (effect) => state.fail ? Promise.reject(new Error("EIO")) : log.persist(effect),
        }),
    };
    return state;
  }

  it("halts a leader whose disk fails, and acknowledges nothing more", async () => {
    const group = new Group();
    const disks = new Map(abc.map((id) => [id, failing()]));
    for (const id of abc) {
      await group.start(id, { bootstrap: initialVoters(abc), wrapLog: disks.get(id)!.wrapLog });
    }
    const leader = await group.leader();
    await group.time.value(leader.propose(line("x")));
    let halted: Error | undefined;
    leader.events.addEventListener("halted", ({ detail }) => halted = detail);
    disks.get(leader.id)!.fail = true;
    const error = await refused(group, leader.propose(line("y")));
    assertEquals([error.outcome, error.reason], ["unknown", "halted"]);
    assertEquals([halted?.message, leader.failure?.message], ["EIO", "EIO"]);
    assertEquals(leader.status.role, "halted");
    assertEquals((await refused(group, leader.propose(line("z")))).outcome, "not-proposed");
    const { error: read } = await group.time.settled(leader.readIndex());
    assertEquals((read as ReadError).reason, "halted");
    const rest = abc.filter((id) => id !== leader.id);
    const next = await group.leader(rest);
    await group.time.value(next.propose(line("w")));
    await group.time.until("the remaining members converge", () => {
      const [one, two] = rest.map((id) => group.members.get(id)!.journal.lines.join());
      return one === two && one!.endsWith("w");
    });
    await group.close();
  });

  it("survives failing listeners and a rejecting logger", async () => {
    const group = new Group();
    const errors = new Set<unknown>();
    const write = (_: string, fields?: LogFields) => {
      errors.add(fields?.error);
      return Promise.reject(new Error("the log is full"));
    };
    const logger = { debug: write, info: write, warn: write, error: write };
    for (const id of abc) {
      await group.start(id, { bootstrap: initialVoters(abc), logger });
      const { events } = group.members.get(id)!.node!;
      events.addEventListener("role", () => {
        if (id === "a") return Promise.reject("rejected");
        throw "thrown";
      });
    }
    await group.time.value((await group.leader()).propose(line("x")));
    assert(errors.has("thrown") && errors.has("rejected"));
    await group.close();
  });

  it("halts when the state machine throws", async () => {
    const group = new Group();
    await group.bootstrap(["a"]);
    const node = await group.leader();
    group.members.get("a")!.journal.apply = () => {
      throw new Error("a fault");
    };
    const error = await refused(group, node.propose(line("x")));
    assertEquals([error.outcome, error.reason], ["unknown", "halted"]);
    assert(error.message.endsWith(": The state machine failed: a fault"), error.message);
    assertEquals(node.status.role, "halted");
    await group.close();
  });

  it("reports a halt to a listener added immediately after open", async () => {
    const group = new Group();
    await group.bootstrap(["a"]);
    await group.time.value((await group.leader()).propose(line("x")));
    await group.time.pass(50); // lets the commit index be persisted
    await group.stop("a");
    const stateMachine = new Journal();
    stateMachine.apply = () => {
      throw new Error("a fault");
    };
    const node = await group.start("a", { stateMachine });
    let halted: Error | undefined;
    node.events.addEventListener("halted", ({ detail }) => halted = detail);
    await group.time.until("the node halts", () => node.failure !== undefined);
    assertEquals(halted?.message, "The state machine failed");
    await group.close();
  });

  it("logs an unreachable member with the cause, throttled", async () => {
    const group = new Group();
    const warned: unknown[] = [];
    const warn = (message: string, fields?: LogFields) =>
      warned.push([message, fields?.member, fields?.error]);
    await group.bootstrap(abc, { logger: { debug() {}, info() {}, warn, error() {} } });
    const leader = await group.leader();
    const [offline] = group.others(leader);
    group.isolate(offline!.id);
    warned.length = 0;
    await group.time.pass(15_000); // the 10 s throttle may have started during startup
    const lines = warned.filter((line) => (line as unknown[])[1] === offline!.id);
    assertEquals(lines[0], [
      "a member cannot be reached",
      offline!.id,
      "The network is partitioned",
    ]);
    assert(lines.length <= 2, `${lines.length} lines`); // one per remaining member
    await group.close();
  });

  it("survives a throwing logger", async () => {
    const group = new Group();
    const broken = () => {
      throw new Error("the logger failed");
    };
    const logger = { debug: broken, info: broken, warn: broken, error: broken };
    await group.bootstrap(["a"], { logger });
    const { result } = await group.time.value((await group.leader()).propose(line("x")));
    assertEquals(result, 1);
    await group.close();
  });

  it("closes all resources when an option is invalid or missing", async () => {
    const open = async (over: Partial<RaftNodeOptions>) => {
      const closed: string[] = [];
      const closable = (name: string) => ({ close: () => Promise.resolve(closed.push(name)) });
      const options = {
        id: "a",
        clusterName: "test",
        address: "a:1",
        transport: closable("transport"),
        snapshots: closable("snapshots"),
        log: closable("log"),
        stateMachine: {},
        ...over,
      };
      await assertRejects(
        () => RaftNode.open(options as unknown as RaftNodeOptions),
        Error,
        "Cannot open a node as",
      );
      return closed;
    };
    assertEquals(await open({ timeoutMs: -1 }), ["transport", "snapshots", "log"]);
    assertEquals(await open({ snapshots: undefined as never }), ["transport", "log"]);
  });

  it("closes the log last, since its lock covers the snapshots", async () => {
    const group = new Group();
    const closed: string[] = [];
    const noting = <T extends { close(): Promise<void> }>(name: string, store: T): T =>
      wrapped<{ close(): Promise<void> }>(store, {
        close: async () => {
          for (let turn = 0; turn < 9; turn++) await Promise.resolve();
          await store.close();
          closed.push(name);
        },
      }) as T;
    const options = {
      wrapLog: (log: LogStore) => noting("log", log),
      wrapSnapshots: (snapshots: SnapshotStore) => noting("snapshots", snapshots),
    };
    await group.bootstrap(["a"], options);
    await group.close();
    await assertRejects(
      () => group.start("a", { ...options, bootstrap: initialVoters(["a", "b"]) }),
      AlreadyBootstrappedError,
    );
    assertEquals(closed, ["snapshots", "log", "snapshots", "log"]);
  });

  it("rejects a snapshot blocked on the state machine on abort or close", async () => {
    const group = new Group();
    await group.bootstrap(["a"]);
    const node = await group.leader();
    group.members.get("a")!.journal.blocker = new Promise(() => {});
    node.propose(line("x")).catch(() => {});
    await group.time.pass(1);
    const abort = new AbortController();
    const one = node.snapshot({ signal: abort.signal });
    const other = node.snapshot();
    one.catch(() => {});
    other.catch(() => {});
    abort.abort(new Error("cancelled"));
    await assertRejects(() => one, Error, "cancelled");
    await assertRejects(() => node.snapshot({ signal: abort.signal }), Error, "cancelled");
    await node.close();
    await assertRejects(() => other, Error, "has stopped");
    await group.close();
  });

  it("rejects a snapshot blocked on the disk on close", async () => {
    const group = new Group();
    await group.bootstrap(["a"], {
      wrapSnapshots: (snapshots) => wrapped(snapshots, { create: () => new Promise(() => {}) }),
    });
    const node = await group.leader();
    const snapshot = group.time.settled(node.snapshot());
    await group.time.pass(1);
    await node.close();
    const { error } = await snapshot;
    assertEquals(String(error), "Error: Cannot take a snapshot as the node has stopped");
  });

  it("fails pending and later calls on close", async () => {
    const group = new Group();
    await group.bootstrap(abc);
    const leader = await group.leader();
    await group.time.value(leader.propose(line("x")));
    for (const node of group.others(leader)) group.isolate(node.id);
    const appended = leader.propose(line("y"));
    appended.catch(() => {});
    await group.time.pass(1);
    const queued = leader.propose(line("z"));
    queued.catch(() => {});
    const reading = leader.readIndex();
    reading.catch(() => {});
    await leader.close();
    await leader.close();
    assertEquals((await refused(group, appended)).outcome, "unknown");
    assertEquals((await refused(group, queued)).outcome, "not-proposed");
    assertEquals((await group.time.settled(reading)).error instanceof ReadError, true);
    assertEquals((await refused(group, leader.propose(line("w")))).reason, "closed");
    await group.close();
  });

  it("fails a call when its signal aborts", async () => {
    const group = new Group();
    await group.bootstrap(abc);
    const leader = await group.leader();
    await group.time.value(leader.propose(line("x")));
    for (const node of group.others(leader)) group.isolate(node.id);
    const abort = new AbortController();
    const { signal } = abort;
    const proposal = leader.propose(line("y"), { signal });
    const read = leader.readIndex({ signal: abort.signal });
    proposal.catch(() => {});
    read.catch(() => {});
    await group.time.pass(1);
    abort.abort();
    const error = await refused(group, proposal);
    assertEquals([error.outcome, error.reason], ["unknown", "aborted"]);
    assertEquals(((await group.time.settled(read)).error as ReadError).reason, "aborted");
    for (const node of group.nodes) {
      const { outcome, reason } = await refused(group, node.propose(line("z"), { signal }));
      assertEquals([outcome, reason], ["not-proposed", "aborted"]);
    }
    await group.close();
  });

  it("removes its listeners from a long-lived signal", async () => {
    const group = new Group();
    await group.bootstrap(["a"]);
    const node = await group.leader();
    const { signal } = new AbortController();
    let listeners = 0;
    const count = (name: "addEventListener" | "removeEventListener", by: number) => {
      const inner = signal[name].bind(signal) as (...args: unknown[]) => void;
      Object.defineProperty(signal, name, {
        value: (...args: unknown[]) => (listeners += by, inner(...args)),
      });
    };
    count("addEventListener", 1);
    count("removeEventListener", -1);
    await group.time.value(node.propose(line("x"), { signal }));
    await group.time.value(node.readIndex({ signal }));
    await group.time.value(node.barrier({ signal }));
    await group.time.value(node.transferLeadership("a", { signal }));
    await group.time.value(node.snapshot({ signal }));
    await group.time.value(node.addLearner("b", "b:1", { signal }));
    await group.time.until("no listener is left", () => listeners === 0);
    await group.close();
  });

  it("rejects oversized commands and queue overflow", async () => {
    const group = new Group();
    await group.bootstrap(["a"], { maxCommandBytes: 100, maxQueuedBytes: 250 });
    const node = await group.leader();
    assertEquals((await refused(group, node.propose(new Uint8Array(101)))).reason, "tooLarge");
    const many = Array.from({ length: 3 }, () => node.propose(new Uint8Array(100)));
    const outcomes = await group.time.value(Promise.allSettled(many));
    assertEquals(outcomes.map(({ status }) => status), ["fulfilled", "fulfilled", "rejected"]);
    await group.close();
  });
});
