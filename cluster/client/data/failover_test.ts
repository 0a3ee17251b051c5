// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { Server } from "socket.io";
import { createAdapter } from "../../../adapters/socket.io.ts";
import { backendOf } from "../../coordination/coordination.ts";
import { channel, queue } from "../../services/messaging.ts";
import { acquire, exclusive } from "../../services/jobs/mod.ts";
import { objects } from "../../services/objects/mod.ts";
import { assertRefused, clusterOf, range, usageOf } from "../../store/_harness.ts";
import { runtimeOf } from "../../store/wal/_harness.ts";
import { virtualClient } from "../../../sim/cluster/clients/virtual_client.ts";
import { clientInternalsOf } from "../../member/handles/client_internals.ts";

const secret = "correct horse battery staple";
const linkOf = (client) => clientInternalsOf(client, "test").running("test").session.link;

/** The client starts at the member `a`. */
async function setUp(names = "abc", options = {}) {
  const cluster = await clusterOf(names, { secret, ...options });
  const { world, members: [a] } = cluster;
  const { view, options: { clusterName } } = runtimeOf(a);
  const connect = (more, name, route) =>
    virtualClient(backendOf(world).simulatedHost(name), {
      cluster: clusterName,
      hash: "xxh64",
      view,
    }, {
      endpoints: [a.self.addr],
      secret,
      timeoutMs: 30_000,
      ...more,
    }, route);
  return { ...cluster, connect, client: await connect({}, "client") };
}

const FAULTS = {
  crashes: ({ world }) => world.crash("a"),
  "is paused": ({ world }) => world.pause("a", 9_000),
  "is cut off from it": ({ world }) => world.split(["a"], ["b", "c", "client"]),
  closes: ({ members: [a] }) => a.close(),
  "resets the stream": ({ client }) => linkOf(client).close(),
};

describe("a client's calls", () => {
  for (const [name, fault] of Object.entries(FAULTS)) {
    it(`apply once and in order if its member ${name}`, async () => {
      const cluster = await setUp(), { client, members } = cluster;
      const store = client.store("s"), tasks = client.queue("q");
      await Promise.all(range(30).map((i) => store.set(`${i}`, 0)));
      const { clock } = runtimeOf(members[1]);
      const steps = range(40).map((step) =>
        new Promise((resolve) => clock.setTimer(step / 2, resolve)).then(() =>
          Promise.all([
            store.increment(`n${step % 8}`).then(({ value }) => value),
            store.update(`${step}`, () => 1),
            store.delete(`${step}`),
            tasks.add(step, { key: "k" }),
            step === 20 && fault(cluster),
          ])
        )
      );
      await cluster.world.advance(20_000);
      assertEquals((await Promise.all(steps)).map(([n]) => n), range(40).map((i) => 1 + (i >> 3)));
      assertEquals(await Array.fromAsync(store.list(), ([, value]) => value), Array(8).fill(5));
      const seen = [];
      queue(members[1], "q").work(({ data }) => void seen.push(data));
      await cluster.world.advance(5_000);
      assertEquals(seen, range(40));
    });
  }

  it("do not apply again when a member wakes after leaders have forgotten them", async () => {
    const { world, client, members: [, b] } = await setUp("abc", {
      partitions: 3,
      encryption: "off",
    });
    const key = range(99).map(String).find((key) => b.isLeader(key));
    await b.store("s").set(key, 0);
    world.pause("a", 340_000);
    await client.store("s").increment(key);
    await client.close();
    await world.advance(345_000);
    assertEquals(await b.store("s").get(key), 1);
  });

  it("name the cause of a timeout", async () => {
    const { world, client, members: [a, b] } = await setUp("abc", { replicas: 1 });
    const key = range(99).map(String).find((key) => b.isLeader(key));
    await client.store("s").set(key, 1);
    world.split(["a", "client"], ["b"], ["c"]);
    await assertRefused(client.store("s").get(key), "noMajority", a.self.addr);
  });

  it("count in the member's metrics, and follow the store's policy", async () => {
    const { world, client, members: [a] } = await setUp("a");
    const store = client.store("s", { maxBytes: 1_000 });
    assertEquals(await store.getOrSet("key", () => "x".repeat(2_000)), await store.get("key"));
    await world.advance(2_000);
    await assertRefused(store.set("other", 1), "full");
    const { reads, writes, hits } = runtimeOf(a).data.stats.of("s");
    assertEquals([reads.count, hits, [...writes.failures]], [2, 1, [["full", 1]]]);
  });

  it("leave small records, which are freed after five minutes", async () => {
    const { world, connect, members: [a] } = await setUp("a", { partitions: 1 });
    for (const i of range(20)) {
      await using script = await connect();
      const store = script.store("s"), value = "x".repeat(4_000 + i);
      await (i % 2 === 0 ? store.set("key", value) : store.update("key", () => value));
    }
    const records = () => [
      runtimeOf(a).data.replica(0).followers.writeOrder.size,
      usageOf(a).deduplicationBytes,
    ];
    await world.advance(295_000);
    assertEquals(records(), [20, 20 * 64]);
    await world.advance(40_000);
    assertEquals(records(), [0, 0]);
  });
});

describe("the functions of members", () => {
  it("take a client, and reach the same queues, channels and locks", async () => {
    const { world, client, members: [a] } = await setUp("a");
    const seen = [];
    await channel(a, "news").subscribe((one) => seen.push(one));
    await channel(client, "news").publish("message");
    queue(a, "mail").work(({ data }) => void seen.push(data));
    await queue(client, "mail").add("task");
    const [lock] = await Promise.all([acquire(client, "lock"), world.advance(1_000)]);
    assertEquals(await acquire(a, "lock", { ifAvailable: true, leaseMs: 5_000 }), undefined);
    const next = exclusive(client, "lock", ({ token }) => token);
    await Promise.all([lock.release(), world.advance(1_000)]);
    assert(await next > lock.token);
    assertEquals(seen, ["message", "task"]);
  });
});

describe("a member", () => {
  it("tells a client that sends the requests of an earlier release to upgrade", async () => {
    const { world, client } = await setUp("a");
    const { session } = clientInternalsOf(client, "test").running("test");
    const requests = [
      ...["store", "swap", "scan", "clear", "addTask"].map((type) => ({ type })),
      { type: "storePolicy", store: "s", policy: {}, ifAbsent: true },
      ...["stats", "get", "retry", "remove", "failed", "configure"]
        .map((method) => ({ type: "queue", queue: "q", call: { method, policy: {} } })),
    ];
    await Promise.all([
      ...requests.map((one) =>
        assertRejects(() => session.request(one), TypeError, "upgrade @ck/cluster on the client")
      ),
      world.advance(100),
    ]);
    assertEquals(await client.store("s").get("k"), undefined);
  });

  it("serves no client, and so names no level, while its state is below the lowest", async () => {
    const { world, client, members: [a] } = await setUp("a");
    const runtime = runtimeOf(a), link = linkOf(client), { routing } = link;
    const own = Object.getOwnPropertyDescriptor(runtime, "state");
    const value = { ...runtime.state, level: 6 };
    Object.defineProperty(runtime, "state", { value, configurable: true, writable: true });
    const [refusal] = await Promise.all([link.probe(), world.advance(20)]);
    if (own === undefined) delete runtime.state;
    else Object.defineProperty(runtime, "state", own);
    assertEquals([refusal, link.routing], ["noMajority", routing]);
  });
});

describe("a client's result()", () => {
  it("outlasts an outage that is longer than its timeout", async () => {
    const { world, client, members: [a] } = await setUp("a");
    const tasks = queue(a, "q", { keepResultMs: 600_000 });
    const result = client.queue("q").result(await tasks.add(1)).catch((error) => error);
    world.split(["a"], ["client"]);
    await world.advance(70_000);
    world.split();
    tasks.work(() => 7);
    await world.advance(15_000);
    assertEquals(await result, 7);
  });
});

describe("clients", () => {
  it("spread over their endpoints", async () => {
    const { connect, members } = await setUp();
    const endpoints = members.map(({ self }) => self.addr);
    const clients = await Promise.all(range(20).map(() => connect({ endpoints })));
    assertEquals(new Set(clients.map((client) => linkOf(client).addr)), new Set(endpoints));
  });

  for (const isBalanced of [false, true]) {
    const how = isBalanced ? "through a load balancer" : "over their endpoints";
    it(`spread again after a rolling restart, ${how}, and never move back`, async () => {
      const { world, connect, join, members } = await setUp("abc", { partitions: 3 });
      const endpoints = members.map(({ self }) => self.addr);
      let dials = 0;
      // A simulated member restarts at a new address, so each endpoint acts as its host name.
      const route = (addr) => {
        dials++;
        return members[isBalanced ? dials * 7 % 11 % 3 : endpoints.indexOf(addr)].self.addr;
      };
      const options = { endpoints: isBalanced ? ["balancer:7946"] : endpoints, discover: false };
      const clients = [];
      for (const _ of range(24)) clients.push(await connect(options, undefined, route));
      const placeOf = (client) => linkOf(client)?.roster.self;
      const atFirst = clients.map(placeOf);
      assertEquals(new Set(atFirst).size, 3);
      for (const [i, name] of [..."abc"].entries()) {
        await members[i].close();
        members[i] = await join(name);
        await Promise.all([...clients.map((one) => one.store("s").get("k")), world.advance(500)]);
      }
      const visits = clients.map((client) => [placeOf(client)]);
      assert(visits.filter(([place], i) => place !== atFirst[i]).length > 5);
      for (const _ of range(60)) {
        await world.advance(500);
        for (const [i, client] of clients.entries()) {
          if (visits[i].at(-1) !== placeOf(client)) visits[i].push(placeOf(client));
        }
      }
      for (const places of visits) assertEquals(places, [...new Set(places)]);
      const away = clients.filter((client, i) => placeOf(client) !== atFirst[i]);
      assert(away.length <= (isBalanced ? 3 : 0), `${away.length} have not returned`);
      const settled = dials;
      await world.advance(30_000);
      assertEquals(dials, settled);
    });
  }

  it("move to a member that has returned without a failure, gap, reordering or lost lock", async () => {
    const { world, connect, join, members } = await setUp("abc", { partitions: 3 });
    const [a, b, c] = members, first = a.self.addr;
    const options = { endpoints: [first], discover: false };
    let serving = a, onDial = () => {}, isQuiet = false;
    const client = await connect(options, "app", async () => (await onDial(), serving.self.addr));
    const log = { calls: [], own: [], other: [], gaps: 0 };
    const handlers = () => ({ note: (i) => void log.calls.push(i) });
    for (const member of [b, c]) objects(member, "log", handlers);
    const onGap = () => log.gaps++;
    await channel(b, "own").subscribe((i) => log.own.push(i), { onGap });
    await client.channel("other").subscribe((i) => log.other.push(i), { onGap });
    serving = c;
    await a.close();
    const [lock] = await Promise.all([client.acquire("lock"), world.advance(1_000)]);
    objects(serving = await join("a"), "log", handlers);
    await world.advance(2_500);
    assertEquals(linkOf(client).roster.self, "c");
    const [key] = range(99).map(String).filter((key) => b.isLeader(key));
    // What takes the old way is late, so that what takes the new way could overtake it.
    onDial = () => {
      world.split(["c", "app"], ["a", "b"]);
      clock.setTimer(40, () => isQuiet = true);
      clock.setTimer(50, () => world.split(["c"], ["a", "b", "app"]));
      clock.setTimer(70, () => isQuiet = false);
      clock.setTimer(250, () => world.split());
      return new Promise((resolve) => clock.setTimer(51, resolve));
    };
    const [{ clock }, sent, counts, own] = [runtimeOf(b), [], [], []], all = range(1_500);
    for (const i of all) {
      clock.setTimer(i * 5, () =>
        sent.push(
          client.objects("log").get(key).note(i),
          isQuiet || client.channel("own").publish(own.push(i)),
          channel(b, "other").publish(i),
          i % 10 === 0 && client.store("s").increment("n").then(({ value }) => counts.push(value)),
        ));
    }
    await world.advance(12_000);
    await Promise.all(sent);
    assertEquals(linkOf(client).roster.self, "a");
    assertEquals(log, { calls: all, own: own.map((_, i) => i + 1), other: all, gaps: 0 });
    assertEquals([counts, lock.signal.aborted], [range(150).map((i) => i + 1), false]);
  });

  it("keep the order of calls and messages while their member closes", async () => {
    const { world, connect, members } = await setUp("abc", { partitions: 3 });
    const [a, b, c] = members, { clock } = runtimeOf(b);
    const [calls, messages, sent, all] = [[], [], [], range(100)];
    let route = () => a.self.addr;
    const client = await connect({ discover: false }, "app", () => route());
    for (const member of members) {
      objects(member, "log", () => ({
        note: (i) => void calls.push(i),
      }));
    }
    const key = range(99).map(String).find((key) => b.isLeader(key));
    await channel(b, "own").subscribe((i) => messages.push(i));
    await Promise.all([client.channel("own").publish(-1), world.advance(1_000)]);
    const send = (i) =>
      sent.push(client.objects("log").get(key).note(i), client.channel("own").publish(i));
    route = () => {
      route = () => c.self.addr;
      world.split(["a", "app"], ["b", "c"]);
      for (const i of all) clock.setTimer(i < 50 ? i / 2 : 20 + i, () => send(i));
      clock.setTimer(50, () => world.split(["a"], ["b", "c", "app"]));
      clock.setTimer(250, () => world.split());
      return new Promise((resolve) => clock.setTimer(51, () => resolve(route())));
    };
    await a.close();
    await world.advance(5_000);
    await Promise.all(sent);
    assertEquals([calls, messages], [all, [-1, ...all]]);
  });

  it("get each message once, without a gap, while their member closes", async () => {
    const { world, client, members: [a, b, c] } = await setUp();
    const [seen, sent] = [[], []], { clock } = runtimeOf(b);
    const publishers = [channel(b, "news"), channel(c, "news"), client.channel("news")];
    await client.channel("news").subscribe((one) => seen.push(one), {
      onGap: () => seen.push("gap"),
    });
    for (const i of range(900)) {
      clock.setTimer(i / 4, () => sent.push(publishers[i % 3].publish(i)));
    }
    clock.setTimer(20, () => sent.push(a.close()));
    await world.advance(1_000);
    assert(!runtimeOf(b).state.members.some(({ name, leaving }) => name === "a" && !leaving));
    await world.advance(10_000);
    await Promise.all(sent);
    assertEquals(seen.filter((i) => i % 3 === 0), range(300).map((i) => 3 * i));
    assertEquals(seen.toSorted((x, y) => x - y), range(900));
  });

  it("carry Socket.IO's packets both ways, in order, while their member closes", async () => {
    const { world, client, members: [a, b] } = await setUp();
    const { clock } = runtimeOf(b);
    const servers = [client, b].map((host) => new Server({ adapter: createAdapter(host) }));
    const heard = [[], []];
    await world.advance(1_000);
    for (const [at, io] of servers.entries()) {
      io.on("part", (i) => heard[at].push(i));
      for (const i of range(300)) clock.setTimer(i, () => io.serverSideEmit("part", i));
    }
    clock.setTimer(20, () => a.close());
    await world.advance(10_000);
    assertEquals(heard, [range(300), range(300)]);
  });

  it("are served for 2 s by a closing member that they cannot leave", async () => {
    const { connect, members: [a, b] } = await setUp();
    const news = (await connect({ discover: false, timeoutMs: 1_000 })).channel("news");
    const after = (ms) => new Promise((resolve) => runtimeOf(b).clock.setTimer(ms, resolve));
    await Promise.all([
      after(1_900).then(() => news.publish(1)),
      after(2_000).then(() => assertRejects(() => news.publish(2))),
      a.close(),
    ]);
  });
});
