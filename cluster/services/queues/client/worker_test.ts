// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import * as fc from "fast-check";
import { localQueues } from "../inventory.ts";
import { ClusterError } from "../../../coordination/errors.ts";
import { WorkerRelay } from "../engine/worker_relay.ts";
import { SILENT } from "../../../../kit/logger.ts";
import { Pacer } from "../../../../kit/scheduling/pacer.ts";
import { pause, within } from "../../../../kit/scheduling/clock_waits.ts";
import { queue } from "../../messaging.ts";
import { EMPTY, gated, keyLedBy } from "../api/_harness.ts";
import { settingsOf } from "../api/handle.ts";
import { clusterOf, range } from "../../../store/_harness.ts";
import { runtimeOf } from "../../../store/wal/_harness.ts";
import { Backlogs } from "../worker/backlogs.ts";
import { runnerOf } from "../worker/task_runner.ts";
import { Workers } from "../worker/workers.ts";
import { leaseLinks } from "./lease_links.ts";

const lost = () => new ClusterError("unreachable", "no response", { outcome: "unknown" });

/** A client worker in the virtual time of a member. `link.send` stands for its connection. */
function workerAt(member, handler, options = {}) {
  const { clock, wallMs, random, defer } = runtimeOf(member);
  const relay = new WorkerRelay(runtimeOf(member));
  const link = {
    send: (request) => relay.handle(request, link.isOld ? undefined : request.order),
    blockedMs: 0,
    commands: 0,
    errors: [],
  };
  const order = { id: `${random()}`.slice(2) };
  const environment = {
    clock: { ...clock, now: () => clock.now() + link.blockedMs },
    wallMs: () => wallMs() + link.blockedMs,
    random,
    defer,
    pacer: new Pacer({ clock, defer }),
    logger: { ...SILENT, error: (message) => link.errors.push(message) },
  };
  const leases = {
    async request({ request, order }, { timeoutMs }) {
      if (request.kind === "command") link.commands++;
      const value = await within(clock, timeoutMs, link.send({ ...request, order }));
      return value === undefined ? Promise.reject(lost()) : { value };
    },
  };
  const components = {
    get: () => ({ all: new Map(), whenInForce: (_queue, _settings, send) => send() }),
  };
  const workers = new Workers(environment, leaseLinks({ environment, leases, components, order }));
  let lastId = 0;
  const work = (name) => {
    void workers.run(++lastId, settingsOf(name, handler, options), runnerOf(handler, environment));
    return workers.all.get(lastId);
  };
  return { worker: work("q"), work, link, relay, clock };
}

describe("a client's worker", () => {
  it("logs an error of its own code, as it has no member to stop", async () => {
    const { world, members: [a] } = await clusterOf("ab");
    await queue(a, "q").add(1);
    const { add } = Backlogs.prototype;
    Backlogs.prototype.add = () => {
      Backlogs.prototype.add = add;
      throw new TypeError("a bug");
    };
    const { worker, link } = workerAt(a, () => {});
    await world.advance(3_000).finally(() => Backlogs.prototype.add = add);
    assertEquals(link.errors, ["a worker failed: restart it, and report this error"]);
    assertEquals(a.health.ready, true);
    await Promise.all([worker.close(), world.advance(1_000)]);
  });

  it("batches claims and reports, and counts in its member's inventory", async () => {
    const { world, members: [a] } = await clusterOf("ab");
    await Promise.all(range(1_000).map((i) => queue(a, "q").add(i)));
    const { worker, link } = workerAt(a, () => {}, { concurrency: 100 });
    await world.advance(6_000);
    const counts = () => localQueues(runtimeOf(a)).map(({ workers, done }) => [workers, done]);
    assertEquals([counts(), await queue(a, "q").stats()], [[[1, 1_000]], EMPTY]);
    assert(link.commands < 100, `${link.commands} commands`);
    await worker.close();
    assertEquals(counts(), [[0, 1_000]]);
  });

  it("with many idle queues, sends few requests", async () => {
    const { world, members: [a] } = await clusterOf("ab");
    const tasks = [];
    const { work, link, relay } = workerAt(a, ({ data }) => void tasks.push(data));
    let requests = 0;
    link.send = (request) => {
      requests++;
      return relay.handle(request);
    };
    const workers = range(49).map((i) => work(`q${i}`));
    await world.advance(10_000);
    requests = 0;
    await world.advance(10_000);
    assert(requests <= 40, `${requests} requests`);
    await workers[0].close();
    await queue(a, "q48").add("task");
    await world.advance(50);
    assertEquals(tasks, ["task"]);
    await world.advance(2_000);
    assertEquals(localQueues(runtimeOf(a)).reduce((sum, { workers }) => sum + workers, 0), 49);
  });

  it("keeps a task for many leases, and through a crash of its leader", async () => {
    const { world, members: [a, b] } = await clusterOf("abc");
    const { started, handler } = gated();
    workerAt(a, handler, { concurrency: 2, stalledAfterMs: 8_000 });
    await queue(a, "q").add(1, { key: keyLedBy(b) });
    await world.advance(12_000);
    world.crash("b");
    await world.advance(20_000);
    await world.advance(100, started[0].finish());
    assertEquals([started.length, await queue(a, "q").stats()], [1, EMPTY]);
  });

  it("aborts by its own clock before its task is reassigned", async () => {
    const { world, members: [a] } = await clusterOf("a");
    const [first, second] = [gated(), gated()];
    const { link } = workerAt(a, first.handler);
    await queue(a, "q").add(1, { backoffMs: 0 });
    await world.advance(5_000);
    workerAt(a, second.handler);
    link.send = () => new Promise(() => {});
    await world.advance(26_000);
    assertEquals(first.started[0].signal.aborted, false);
    await world.advance(4_000);
    assertEquals([first.started[0].signal.reason.reason, second.started], ["gone", []]);
    await world.advance(3_500);
    assertEquals([second.started[0].attempt, localQueues(runtimeOf(a))[0].workers], [2, 1]);
  });

  it("aborts a task whose renewal is refused, and no other of that claim", async () => {
    const { world, members: [a] } = await clusterOf("a", { partitions: 1 });
    const { started, handler } = gated();
    for (const id of "xy") await queue(a, "q").add(1, { id });
    const { relay } = workerAt(a, handler, { concurrency: 2 });
    await world.advance(100);
    const reports = [["x", started[0].token, "released"]];
    await relay.handle({
      kind: "command",
      partition: 0,
      text: JSON.stringify({ type: "report", queue: "q", reports }),
    });
    await world.advance(3_200);
    assertEquals(started.map(({ signal }) => signal.aborted), [true, false]);
  });

  for (const isOld of [false, true]) {
    it(`${isOld ? "without an order, spends no attempt on" : "takes no task with"} a claim that arrives after it was cancelled`, async () => {
      const { world, members: [a] } = await clusterOf("a");
      const { started, handler } = gated();
      const { link, clock, worker } = workerAt(a, handler);
      const { send } = Object.assign(link, { isOld });
      link.send = (request) => {
        if (!request.text?.includes('"claim"')) return send(request);
        void worker.close();
        void pause(clock, 5_000).then(() => send(request));
        return Promise.reject(lost());
      };
      await queue(a, "q").add(1, { attempts: 1 });
      await world.advance(5_500);
      assertEquals(await queue(a, "q").stats(), { ...EMPTY, [isOld ? "active" : "waiting"]: 1 });
      workerAt(a, handler);
      await world.advance(5_000);
      assertEquals(started.map(({ attempt }) => attempt), [1]);
    });
  }

  it("reports between handlers that block, which together would outlast the lease", async () => {
    const { world, members: [a] } = await clusterOf("a");
    await Promise.all(range(4).map((i) => queue(a, "q").add(i, { attempts: 1 })));
    const commandsAtStart = new Set();
    const { link } = workerAt(a, () => {
      commandsAtStart.add(link.commands);
      link.blockedMs += 10_000;
    }, { concurrency: 4 });
    await world.advance(2_000);
    assertEquals([commandsAtStart.size, await queue(a, "q").stats()], [4, EMPTY]);
  });

  it("loses only the claim that it could not renew", async () => {
    const { world, members: [a] } = await clusterOf("a", { partitions: 1 });
    const { link } = workerAt(a, gated().handler, { concurrency: 2, stalledAfterMs: 1_000 });
    const { send } = link;
    link.send = (request) =>
      request.text?.includes('"lost"') ? Promise.reject(lost()) : send(request);
    for (const id of ["lost", "kept"]) {
      await queue(a, "q").add(1, { id, attempts: 1 });
      await world.advance(900);
    }
    assertEquals(await queue(a, "q").stats(), { ...EMPTY, active: 1, failed: 1 });
  });

  it("is refused a malformed request, or one that only members may send", async () => {
    const { members: [a] } = await clusterOf("a");
    const relay = new WorkerRelay(runtimeOf(a));
    const refused = async (request) =>
      void await assertRejects(() => relay.handle(request), TypeError);
    const claim = { type: "claim", queue: "q", session: 2 ** 52, id: 1, limit: 1, lease: [100] };
    for (
      const change of [
        { session: 1 },
        { lease: undefined },
        { lease: ["1"] },
        { lease: [1, a.self.addr] },
        { type: "recover" },
        { type: "renew" },
        { type: "renew", claims: [{ 0: "x", 1: 1 }] },
      ]
    ) {
      await refused({
        kind: "command",
        partition: 0,
        text: JSON.stringify({ ...claim, ...change }),
      });
    }
    for (const oldest of [undefined, -1, 3]) {
      const command = { kind: "command", partition: 0, text: JSON.stringify(claim), oldest };
      await assertRejects(() => relay.handle(command, ["client", 2]), TypeError);
    }
    const watch = { kind: "watch", queue: "q", session: 1, version: 0 };
    for (const others of [{}, [null], [["q", "0"]], [["", 0]], Array(128).fill(["q", 0])]) {
      await refused({ ...watch, others });
    }
    for (const workers of [undefined, [null], [{ queue: "q" }]]) {
      await refused({ kind: "heartbeats", workers });
    }
    await refused({ kind: "command", partition: 6, text: JSON.stringify(claim) });
    const [kind, any] = [fc.constantFrom("command", "watch", "other"), fc.jsonValue()];
    const requests = fc.record({
      kind,
      queue: any,
      session: any,
      partition: fc.nat(5),
      text: fc.json(),
    });
    await fc.assert(fc.property(requests, refused), { seed: 1 });
  });
});
