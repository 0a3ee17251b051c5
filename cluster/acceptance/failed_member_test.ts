// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { GOSSIP } from "../coordination/embedded.ts";
import { inMemory } from "../coordination/memory/memory.ts";
import { assert as assertInvariant } from "../../kit/pure/assert.ts";
import { channel, queue } from "../services/messaging.ts";
import { Cluster, ClusterError, memory } from "../../mod.ts";
import { exclusive, objects } from "../services/objects/mod.ts";
import { EXECUTE, REPLICATE } from "../store/wire/methods.ts";
import { jsonMethod } from "../../transport/rpc/method.ts";
import { engineInternalsOf, internalsOf } from "../member/internals.ts";
import { monitorOf } from "../member/monitoring/status/monitor.ts";
import { closeAfterSignal } from "../start/process/signals.ts";

const BROKEN = jsonMethod("broken", "data");
/** Well below the lease of 2.5 s. */
const FAILOVER_MS = 600;

const bug = () => {
  throw new TypeError("a bug");
};
const breakInvariant = () => assertInvariant(false, "a bug is absent");
const swallowed = (act) => () => {
  try {
    act();
  } catch { /* as a driver may */ }
};
const engineOf = (cluster) => {
  let engine;
  engineInternalsOf(cluster, "test").onStart((runtime) => engine = runtime);
  return engine;
};
const statusOf = async (cluster, path) => (await cluster.api().request(path)).status;
const keyLedBy = (cluster) =>
  Array.from({ length: 100 }, (_, i) => `key ${i}`).find((key) => cluster.isLeader(key));

/** Three members with data. `a` is the controller. */
async function trio(options = {}, coordination = memory()) {
  const log = [];
  const all = [];
  for (const name of "abc") {
    const error = (message) => log.push(`${name}: ${message}`);
    const logger = { debug() {}, info() {}, warn() {}, error };
    all.push(await Cluster.join({ name, coordination, partitions: 6, logger, ...options }));
  }
  await coordination.advance(12_000);
  const [a, b, c] = all;
  const close = () => Promise.all(all.map((one) => one.close()));
  return { a, b, c, log, advance: coordination.advance, [Symbol.asyncDispose]: close };
}

function assertFailedAlone({ a, b, c, log }) {
  const { status, ready, failed, reasons } = a.health;
  assertEquals([status, ready, failed], ["critical", false, true]);
  assertMatch(reasons.join(), /^a has failed and must be restarted: .*a bug/);
  assertEquals(log, ["a: this member has failed and must be restarted"]);
  assertEquals([b.health.ready, c.health.ready], [true, true]);
  for (const { id } of b.partitions) {
    assertEquals([a, b, c].filter((one) => one.isLeader(id)).length, 1);
    assert(!a.isLeader(id));
  }
}

async function assertRefused(call) {
  const error = await assertRejects(async () => await call(), ClusterError, "must be restarted");
  assertEquals(error.reason, "failed");
  return error;
}

describe("a member that cannot trust its state", () => {
  const send = ({ a, b }, serve) => {
    serve(engineOf(a).rpc);
    engineOf(b).rpc.request(a.self.addr, BROKEN, null).catch(() => {});
  };
  const causes = {
    "a timer": ({ a }) => engineOf(a).clock.setTimer(1, bug),
    "a deferred action": ({ a }) => engineOf(a).defer(bug),
    "a paced action": ({ a }) => engineOf(a).pacer.resume(bug),
    "a batched action": ({ a }) => engineOf(a).pacer.batch(bug),
    "a watcher": ({ a }) => {
      engineOf(a).watchers.subscribe(bug, () => {});
      engineOf(a).watchers.changedSoon();
    },
    "a new state": ({ a, b }) => {
      engineOf(a).data.update = bug;
      b.setting("any").set(1);
    },
    "a renewal": ({ a }) => {
      const { monitor } = engineOf(a);
      Object.defineProperty(monitor, "unreachable", { get: bug });
    },
    "a follower's step": ({ a, b }) => {
      const key = keyLedBy(b);
      engineOf(a).data.replica(b.partition(key)).step = bug;
      b.store("s").set(key, 0);
    },
    "an assertion that a timer catches": ({ a }) =>
      engineOf(a).clock.setTimer(1, swallowed(breakInvariant)),
    "an assertion in a handler": (members) =>
      send(members, (rpc) => rpc.serve(BROKEN, breakInvariant)),
    "an assertion that a handler catches": (members) =>
      send(members, (rpc) => rpc.serve(BROKEN, swallowed(breakInvariant))),
    "an assertion in an asynchronous handler": (members) =>
      send(members, (rpc) => rpc.respond(BROKEN, () => Promise.resolve().then(breakInvariant))),
  };
  for (const [cause, provoke] of Object.entries(causes)) {
    it(`fails alone after ${cause}, and the others take over with all data`, async () => {
      await using members = await trio();
      const keys = Array.from({ length: 40 }, (_, i) => `kept ${i}`);
      await Promise.all(keys.map((key) => members.a.store("s").set(key, key)));
      await members.advance(1_000);
      provoke(members);
      await members.advance(FAILOVER_MS + 700); // a renewal is due every 625 ms
      assertFailedAlone(members);
      assertEquals(await Promise.all(keys.map((key) => members.c.store("s").get(key))), keys);
    });
  }

  const sides = {
    "on one thread": [{}, engineOf],
    "in its engine's thread": [{ thread: true }, engineOf],
    "in its application's thread": [{ thread: true }, (a) => internalsOf(a, "").running("")],
  };
  for (const [side, [options, contextOf]] of Object.entries(sides)) {
    it(`aborts its work, rejects calls and fails both probes after an error ${side}`, async () => {
      await using members = await trio(options);
      const { a, b, advance } = members;
      const events = [];
      a.addEventListener(
        "healthChange",
        ({ detail }) => detail.failed && events.push(detail.status),
      );
      const counter = objects(a, "counter", () => ({ hang: () => new Promise(() => {}) }));
      const [lock, task] = [Promise.withResolvers(), Promise.withResolvers()];
      const hold = (held) => ({ signal }) => new Promise(() => held.resolve(signal));
      exclusive(a, "held", hold(lock)).catch(() => {});
      await queue(a, "mail").add(1);
      queue(a, "mail").work(hold(task));
      await advance(1_000);
      const signals = [await lock.promise, await task.promise, a.leadership(keyLedBy(a)).signal];
      const waiter = assertRefused(() => exclusive(a, "held", () => {}));
      const successor = exclusive(b, "held", () => signals.every(({ aborted }) => aborted));
      const called = assertRejects(() => counter.get(keyLedBy(a)).hang());
      await advance(500);
      assertEquals([await statusOf(a, "/health"), await statusOf(a, "/ready")], [200, 200]);

      contextOf(a).clock.setTimer(0, bug);
      const pending = [() => a.store("s").set(keyLedBy(b), 1), () => a.setting("s").set(1)]
        .map(assertRefused);
      await advance(FAILOVER_MS);
      assertFailedAlone(members);
      assertEquals([await successor, events], [true, ["critical"]]);
      await Promise.all([waiter, called, ...pending]);
      for (
        const call of [
          () => a.store("s").get("k"),
          () => a.setting("s").set(2),
          () => exclusive(a, "other", () => {}),
          () => queue(a, "mail").add(2),
          () => channel(a, "news").publish(1),
          () => counter.get("k").hang(),
        ]
      ) assertEquals((await assertRefused(call)).outcome, "not-done");
      assertEquals([await statusOf(a, "/health"), await statusOf(a, "/ready")], [503, 503]);
      assertEquals((await a.metricsRoutes().request("/metrics")).status, 200);

      const { clock } = engineOf(b);
      const startedMs = clock.now();
      let isDrained = false;
      const drain = async () =>
        isDrained = await new Promise((done) => clock.setTimer(50, () => done(true)));
      await Promise.all([a.close({ drain }), closeAfterSignal(a)]);
      assert(isDrained && clock.now() - startedMs < 200, `${clock.now() - startedMs} ms`);
    });
  }

  it("fails with gossip()", async () => {
    await using members = await trio({}, inMemory("gossip", GOSSIP));
    engineOf(members.a).defer(bug);
    await members.advance(2_000);
    assertFailedAlone(members);
  });

  it("fails after an assertion that is caught where no member is known", async () => {
    await using cluster = await Cluster.join({ coordination: memory(), logger: false });
    swallowed(breakInvariant)();
    const { clock } = engineOf(cluster);
    await internalsOf(cluster, "").waiting(new Promise((done) => clock.setTimer(300, done)));
    assertMatch(cluster.health.reasons.join(), /must be restarted.*a bug is absent/);
  });

  it("does not let a caller repeat the request at the next leader", async () => {
    await using members = await trio();
    const { a, b } = members;
    const key = keyLedBy(a);
    await b.store("s").set(key, 1);
    engineOf(a).data.leaderOf(a.partition(key)).core.step = bug;
    const error = await assertRejects(() => b.store("s").set(key, 2), ClusterError);
    assertEquals([error.reason, error.outcome], ["leaderFailed", "unknown"]);
    await members.advance(FAILOVER_MS);
    assertEquals([a.health.failed, await b.store("s").get(key)], [true, 1]);
  });

  it("ends a shutdown that has begun", async () => {
    await using members = await trio();
    const { clock } = engineOf(members.a);
    exclusive(members.a, "held", () => new Promise(() => {})).catch(() => {});
    await members.advance(100);
    const startedMs = clock.now();
    clock.setTimer(1_000, bug);
    await members.a.close();
    assert(members.a.health.failed && clock.now() - startedMs < 1_300);
  });

  it("rejects a start that is waiting", async () => {
    const coordination = memory();
    const cluster = new Cluster({
      advertiseAddr: "",
      coordination,
      minClusterSize: 3,
      logger: false,
    });
    internalsOf(cluster, "").onStart(({ clock }) => clock.setTimer(500, bug));
    await assertRefused(() => cluster.start());
  });
});

describe("an error that leaves the state intact", () => {
  function assertServing({ a, b, c }) {
    assertEquals([a, b, c].map(({ health }) => health.ready), [true, true, true]);
  }

  it("in monitoring is logged once, and shown in the health of all members", async () => {
    await using members = await trio();
    const { a, b, log, advance } = members;
    const { reporter } = monitorOf(a);
    reporter.record = bug;
    await b.transferLeadership(keyLedBy(a), "b");
    await b.transferLeadership(keyLedBy(a), "c");
    await advance(3_000);
    assertServing(members);
    assertEquals(log, ["a: monitoring failed"]);
    assertMatch(b.health.reasons.join(), /monitoring failed on a, which keeps serving.*a bug/);
    delete reporter.record;
    await advance(35_000);
    assertEquals(b.health.status, "healthy");
  });

  it("in a peer's message resets only that connection", async () => {
    await using members = await trio();
    const { a, b, log } = members;
    engineOf(b).rpc.notify(a.self.addr, jsonMethod("store.used", "data"), 7);
    await members.advance(1_000);
    assertServing(members);
    assertEquals(log, ["a: a member's message could not be handled"]);
  });

  /** Breaks a codec, and counts its uses. */
  function breaking(codec) {
    const { write } = codec;
    const broken = { count: 0, [Symbol.dispose]: () => codec.write = write };
    codec.write = () => (broken.count++, bug());
    return broken;
  }

  for (
    const [part, reason, outcome, member] of [
      ["request", "tooLarge", "not-done", "b"],
      ["response", "leaderFailed", "unknown", "a"],
    ]
  ) {
    it(`in the ${part} of a call fails that call at once`, async () => {
      await using members = await trio();
      const { a, b, log } = members;
      {
        using broken = breaking(EXECUTE[part]);
        const error = await assertRejects(() => b.store("s").set(keyLedBy(a), 1), ClusterError);
        assertEquals([error.reason, error.outcome, broken.count], [reason, outcome, 1]);
      }
      await b.store("s").set(keyLedBy(a), 2);
      await members.advance(2_000);
      assertServing(members);
      assertEquals(log, [`${member}: sending a message failed`]);
      assertMatch(members.c.health.reasons.join(), /sending a message failed on .*store\.execute/);
    });
  }

  it("in an append is repeated only with heartbeats", async () => {
    await using members = await trio();
    const { a, advance } = members;
    const key = keyLedBy(a);
    await a.store("s").set(key, 1);
    let written;
    {
      using broken = breaking(REPLICATE.request);
      written = a.store("s").set(key, 2);
      await advance(2_000);
      assert(broken.count >= 2 && broken.count <= 12, `${broken.count} attempts`);
    }
    await written;
    assertServing(members);
  });
});
