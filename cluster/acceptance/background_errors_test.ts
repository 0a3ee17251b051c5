// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { JOBS } from "../services/jobs/engine/method.ts";
import { SILENT } from "../../kit/logger.ts";
import { OUTBOX_SLICE_BYTES } from "../services/channels/core/limits.ts";
import { Outbox } from "../services/channels/engine/outbox.ts";
import { queue } from "../services/messaging.ts";
import { Backlogs } from "../services/queues/worker/backlogs.ts";
import { WATCH } from "../services/queues/caller/method.ts";
import { Reports } from "../services/queues/worker/reports.ts";
import { Cluster, memory } from "../../mod.ts";
import { GatewaySocket } from "../services/objects/gateway/socket.ts";
import { exclusive, objects } from "../services/objects/mod.ts";
import { Alarms } from "../services/objects/owner/alarms.ts";
import { OwnedData } from "../services/objects/owner/owned_data.ts";
import { LocalLink } from "../services/objects/wire/link.ts";
import { entriesFrom, persistOf } from "../../raft/wal/_conformance.ts";
import { filesOn } from "../../raft/wal/_harness_files.ts";
import { newDisk, onDisk } from "../../raft/wal/_harness_store.ts";
import { WalCore } from "../../raft/wal/core/core.ts";
import { Replicas } from "../store/server/replicas.ts";
import { Journal } from "../store/wal/journal.ts";
import { ACCEPT } from "../../transport/websocket/env.ts";
import { engineInternalsOf } from "../member/internals.ts";
import { loadModule } from "../../kit/load_module.ts";

const BUG = new TypeError("a bug");
const ignore = () => {};

/** Makes a method throw at its first call that `matches`. */
function inject(target, name, matches = () => true) {
  const original = target[name];
  const restore = () => void (target[name] = original);
  target[name] = function (...args) {
    if (!matches(...args)) return original.apply(this, args);
    restore();
    throw BUG;
  };
  return { [Symbol.dispose]: restore };
}

async function member() {
  const coordination = memory();
  const log = [];
  const logger = { ...SILENT, error: (message, { error }) => log.push([message, error]) };
  const cluster = await Cluster.join({ name: "a", coordination, partitions: 1, logger });
  let engine;
  engineInternalsOf(cluster, "test").onStart((runtime) => engine = runtime);
  const { advance } = coordination;
  return { cluster, engine, log, advance, [Symbol.asyncDispose]: () => cluster.close() };
}

function useObject({ cluster }) {
  const counter = objects(
    cluster,
    "counter",
    ({ storage }) => ({ set: () => storage.set("n", 1) }),
  );
  counter.get("k").set().catch(ignore);
}

function useQueue({ cluster }, handler = ignore) {
  queue(cluster, "mail").add(1).catch(ignore);
  queue(cluster, "mail").work(handler);
}

function holdLock({ cluster }) {
  exclusive(cluster, "held", () => new Promise(ignore)).catch(ignore);
}

describe("an error in a promise that nothing awaits", () => {
  const fatal = {
    "a request for a lock": [({ rpc }) => inject(rpc, "request", (_, to) => to === JOBS), holdLock],
    "a write of a lock": [
      ({ data }) => inject(data, "lead", () => new Error().stack.includes("state_store")),
      holdLock,
    ],
    "a worker's backlog": [() => inject(Backlogs.prototype, "add"), useQueue],
    "a worker's report": [() => inject(Reports.prototype, "add"), useQueue],
    "an object's write": [() => inject(OwnedData.prototype, "append"), useObject],
    "a message to an object": [() => inject(LocalLink.prototype, "take"), useObject],
  };
  for (const [step, [injectInto, use]] of Object.entries(fatal)) {
    it(`fails the member if it interrupts ${step}`, async () => {
      await using a = await member();
      using _ = injectInto(a.engine);
      use(a);
      await a.advance(10_000);
      assertEquals(a.log[0], ["this member has failed and must be restarted", BUG]);
      assertEquals(a.cluster.health.failed, true);
    });
  }

  async function assertTolerated({ cluster, log, advance }, what) {
    await advance(3_000);
    assertEquals(log, [[`${what} failed`, BUG]]);
    assertMatch(cluster.health.reasons.join(), new RegExp(`${what} failed on a, which keeps`));
    assertEquals(cluster.health.ready, true);
    await cluster.store("s").set("k", 1);
  }

  it("repeats a watch of queues", async () => {
    await using a = await member();
    using _ = inject(a.engine.rpc, "request", (_, method) => method === WATCH);
    let runs = 0;
    useQueue(a, () => void runs++);
    await assertTolerated(a, "watching queues");
    assertEquals(runs, 1);
  });

  const loads = {
    "loading tasks": [({ data }) => [data, "lead"], (cluster) => queue(cluster, "mail").add(1)],
    "loading alarms": [
      () => [Alarms.prototype, "load"],
      (cluster) =>
        objects(cluster, "counter", ({ storage }) => ({ set: () => storage.set("n", 1) })).get("k")
          .set(),
    ],
  };
  for (const [what, [methodOf, use]] of Object.entries(loads)) {
    it(`repeats ${what}, and the waiting call succeeds`, async () => {
      await using a = await member();
      using _ = inject(...methodOf(a.engine));
      const call = use(a.cluster);
      await assertTolerated(a, what);
      await call;
      await a.advance(35_000);
      assertEquals(a.cluster.health.status, "healthy");
    });
  }

  it("stays in health for as long as it repeats", async () => {
    await using a = await member();
    for (let seconds = 0; seconds < 70; seconds++) {
      if (seconds % 7 === 0) a.engine.tolerate("loading tasks", BUG);
      await a.advance(1_000);
      if (seconds > 1) assertEquals(a.cluster.health.status, "degraded", `after ${seconds} s`);
    }
  });

  it("shows a failed import in health until a later one succeeds", async () => {
    await using a = await member();
    const name = crypto.randomUUID();
    await assertRejects(() => loadModule(name, () => Promise.reject(BUG)));
    try {
      await a.advance(60_000);
      assertMatch(a.cluster.health.reasons.join(), /^a could not load the module .*a bug/);
    } finally {
      await loadModule(name, () => Promise.resolve("loaded"));
    }
    assertEquals(await loadModule(name, () => Promise.reject(BUG)), "loaded");
    await a.advance(35_000);
    assertEquals(a.cluster.health.status, "healthy");
  });

  it("closes only the WebSocket whose event it interrupts", async () => {
    await using a = await member();
    const rooms = objects(a.cluster, "room", () => ({ open() {}, message() {} }));
    const headers = {
      connection: "upgrade",
      upgrade: "websocket",
      "sec-websocket-key": "dGhlIHNhbXBsZSBub25jZQ==",
      "sec-websocket-version": "13",
    };
    let listener;
    const env = { [ACCEPT]: (one) => (listener = one, new Response(null)) };
    await rooms.get("k").fetch(new Request("http://localhost/", { headers }), env);
    const codes = [];
    listener.opened({ send() {}, close: (code) => codes.push(code), bufferedBytes: () => 0 });
    using _ = inject(GatewaySocket.prototype, "message");
    listener.message("hello");
    assertEquals(codes, [1011]);
    await assertTolerated(a, "serving a WebSocket");
  });

  it("is reported by a channel's outbox", async () => {
    const failed = Promise.withResolvers();
    const outbox = new Outbox(() => Promise.resolve(), () => {
      throw BUG;
    }, failed.resolve);
    for (const channel of "ab") outbox.push({ channel, text: "x".repeat(OUTBOX_SLICE_BYTES) });
    assertEquals(await failed.promise, BUG);
  });

  it("is reported by the store's journal", async () => {
    const failed = Promise.withResolvers();
    const replicas = new Replicas();
    const journal = await Journal.open({
      files: filesOn(newDisk()),
      directory: "data",
      content: replicas,
      clock: { now: () => 0, setTimer: () => ignore },
      defer: (act) => queueMicrotask(act),
      logger: SILENT,
      changed: ignore,
      fail: failed.resolve,
      aheadBytes: 64,
    });
    replicas.attach(journal);
    replicas.apply(["make", 0, "a#1", 1, true]);
    journal.afterSync(() => {
      throw BUG;
    });
    assertEquals(await failed.promise, BUG);
    await journal.close();
  });

  it("makes Raft's log refuse writes, and lets it close", async () => {
    const store = onDisk(newDisk());
    await store.open();
    using _ = inject(WalCore.prototype, "step", ({ type }) => type === "done");
    for (const index of [1, 2]) {
      const error = await assertRejects(() =>
        store.persist(persistOf({ entries: entriesFrom(index, 1, 1) }))
      );
      assert(error.cause === BUG);
    }
    await store.close();
  });
});
