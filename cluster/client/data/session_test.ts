// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { PING, REQUEST } from "../../member/relay/protocol.ts";
import { Watchers } from "../../../kit/watch.ts";
import { settle, VirtualClock } from "../../../tests/support/virtual_clock.ts";
import { memConnPair } from "../../../transport/memory/memory_conn.ts";
import { NotServedError } from "../../../transport/protocols/protocols.ts";
import { Connection } from "../../../transport/rpc/connection.ts";
import { Components } from "../../coordination/components.ts";
import { clientPoliciesOf } from "../../services/queues/client/policies.ts";
import { Scopes } from "../scope.ts";
import { ClientOrder } from "../../member/relay/order.ts";
import { ClientPolicies } from "./policies.ts";
import { Session } from "./session.ts";

/** A session whose endpoints lead to the scripted members in `routes`. A member's `seen` names the calls that it got. */
function sessionAt(routes, options) {
  const clock = new VirtualClock(), dials = [];
  const cache = { watchers: new Watchers(), received: { cluster: "c" }, view: { members: [] } };
  const settings = {
    endpoints: Object.keys(routes).map((host) => `http://${host}`),
    timeoutMs: 60_000,
  };
  async function dial(addr, released) {
    const member = routes[addr.split(":")[0]];
    dials.push(released);
    await member.dialled?.();
    const serve = (request, reply) => {
      if (member.refusal) return reply.resolve({ type: "refused", why: member.refusal });
      if (request.type === "ready") {
        member.asked.push(request.follow?.version);
        const hasRouting = request.follow?.version !== undefined && member.level !== undefined;
        const status = hasRouting ? { routing: { level: member.level } } : undefined;
        return reply.resolve({ type: "result", value: member.clusterId, status });
      }
      member.seen.push(request.name ?? request.call.method);
      const respond = () => reply.resolve(member.response ?? { type: "result", value: "" });
      if (member.held) member.held.push(respond);
      else respond();
    };
    const services = new Map([
      [PING.name, { method: PING, handle: (_, reply) => reply.resolve(member.cluster ?? "c") }],
      [REQUEST.name, { method: REQUEST, handle: serve }],
    ]);
    const [near, far] = memConnPair();
    member.stream = new Connection(Promise.resolve(far), "client", {
      clock,
      defer: (act) => queueMicrotask(act),
      timeoutMs: 60_000,
      services,
      onError() {},
    });
    return near;
  }
  const session = new Session(
    { settings, cache, scopes: new Scopes(cache) },
    { dial, clock, wallMs: () => clock.now(), random: () => 0 },
    {
      supported: {},
      detectsFreezes: true,
      restore: (link) => policies.restore(link),
      staysConnected: () => policies.hasServices,
      ...options,
    },
  );
  const order = new ClientOrder("client"), policies = new ClientPolicies(session, order);
  return {
    clock,
    dials,
    session,
    policies: clientPoliciesOf({ components: new Components(), order, policies }),
    open: () => dials.filter(({ aborted }) => !aborted).length,
    send: (name, options = {}, type = "other") =>
      session.requestDeclared({ type, name, request: {} }, options.lateCopy ?? "ordered", options)
        .then(
          () => "done",
          (error) => `${error.reason} ${error.outcome}`,
        ),
    [Symbol.dispose]() {
      cache.watchers.end();
      session.close();
      assertEquals(this.open(), 0);
    },
  };
}

const member = (fields) => ({ seen: [], asked: [], clusterId: "first", level: 9, ...fields });

describe("a client's session", () => {
  it("races past a silent address, and closes its late stream", async () => {
    const late = Promise.withResolvers(), b = member();
    using world = sessionAt({ a: member({ dialled: () => late.promise }), b, c: member() });
    world.send(1);
    await world.clock.advance(249);
    assertEquals(b.seen, []);
    await world.clock.advance(1);
    late.resolve();
    await world.clock.advance(1_000);
    assertEquals([b.seen, world.dials.length, world.open()], [[1], 2, 1]);
  });

  it("dials for all waiting calls together, until a member has restarted", async () => {
    const a = member();
    using world = sessionAt({ a });
    await world.send(0);
    a.dialled = () => Promise.reject(new NotServedError("a", "client"));
    a.stream.close();
    await world.clock.advance(2_000);
    assertEquals(world.dials.length, 1);
    for (let i = 1; i < 50; i++) world.send(i);
    await world.clock.advance(3_000);
    a.dialled = undefined;
    await world.clock.advance(1_000);
    assertEquals(a.seen, [...Array(50).keys()]);
    assert(world.dials.length < 15);
  });

  it("stops dialling once no call waits, and names the cause at a timeout", async () => {
    using world = sessionAt({
      a: member({ refusal: "noMajority" }),
      b: member({ cluster: "other" }),
    });
    const stop = new AbortController();
    world.send(0, { signal: stop.signal });
    await world.clock.advance(0);
    assertEquals(await world.send(1, { timeoutMs: 1 }), "noMajority not-done");
    stop.abort();
    await world.clock.advance(5_000);
    assertEquals([world.dials.length, world.open()], [2, 0]);
  });

  it("fails at once if no member has objects or serves clients", async () => {
    using world = sessionAt({
      a: member({ response: { type: "refused", why: "noObjects" } }),
      b: member({ response: { type: "refused", why: "noObjects" } }),
    });
    assertEquals(await world.send(1), "unknownKind not-done");
    using old = sessionAt({
      a: member({ dialled: () => Promise.reject(new NotServedError("a", "client")) }),
    });
    assertEquals(await old.send(1), "upgradePending not-done");
  });

  it("waits for a low protocol level to rise, and names the remedy at a timeout", async () => {
    const a = member({ level: 8 });
    using world = sessionAt({ a });
    const patient = world.send(1);
    await world.clock.advance(5_000);
    const error = await assertRejects(() =>
      world.session.request({ type: "ready" }, { timeoutMs: 1 })
    );
    assertEquals([error.reason, error.outcome, a.seen], ["upgradePending", "not-done", []]);
    assertMatch(error.message, /a:80: .* upgrade all members to 0\.9\.0, without 'maxProtocol'/);
    a.level = 9;
    await world.clock.advance(2_000);
    assertEquals([await patient, a.seen], ["done", [1]]);
  });

  it("fails at once if the members are of a release that names no level", async () => {
    using world = sessionAt({ a: member({ clusterId: "", level: undefined }) });
    await assertRejects(() => world.session.request({ type: "ready" }), Error, "members to 0.9.0");
  });

  for (const follow of [undefined, () => ({ version: 0 })]) {
    it(`leaves a member whose new cluster has a low level, ${follow ? "with" : "without"} routing`, async () => {
      const a = member();
      using world = sessionAt({ a }, { follow });
      await world.send(0);
      Object.assign(a, { clusterId: "second", level: 1 });
      await world.clock.advance(1_000);
      const held = world.send(1);
      await world.clock.advance(3_000);
      assertEquals(a.seen, [0]);
      a.level = 9;
      await world.clock.advance(2_000);
      assertEquals([await held, a.seen], ["done", [0, 1]]);
    });
  }

  it("does not ask for the level of a cluster that another session has checked", async () => {
    const a = member();
    using world = sessionAt({ a }, { supported: { clusterId: "first" } });
    assertEquals([await world.send(0), a.asked], ["done", [undefined]]);
  });

  it("prefers another member after a call's timeout", async () => {
    const a = member(), b = member();
    using world = sessionAt({ a, b });
    await world.send(0);
    a.held = [];
    assertEquals(await world.send(1, { timeoutMs: 1 }), "timeout unknown");
    assertEquals([await world.send(2), b.seen], ["done", [2]]);
  });

  it("takes only repeatable calls away from a member without a majority, once there is another", async () => {
    const a = member({ held: [] }), b = member(), routes = { balancer: a };
    using world = sessionAt(routes);
    const calls = ["harmless", "forwarded", "ordered"].map((lateCopy) =>
      world.send(lateCopy, { lateCopy })
    );
    await world.clock.advance(0);
    a.refusal = "noMajority";
    await world.clock.advance(3_000);
    routes.balancer = b;
    await world.clock.advance(2_000);
    assertEquals([a.seen.length, b.seen], [3, ["harmless", "forwarded"]]);
    for (const respond of a.held) respond();
    await world.clock.advance(1_000);
    assertEquals([await Promise.all(calls), world.open()], [Array(3).fill("done"), 1]);
  });

  for (const first of ["call", "timer"]) {
    it(`sends no write on a stream that died in a freeze, if a ${first} runs first`, async () => {
      const a = member();
      using world = sessionAt({ a });
      await world.send(0);
      world.clock.stall(85_000);
      if (first === "timer") world.clock.run(0);
      a.stream.halt();
      const write = world.send(1);
      await world.clock.advance(7_000);
      assertEquals([await write, a.seen], ["done", [0, 1]]);
    });
  }

  it("keeps its stream in a process that blocks again and again", async () => {
    const a = member();
    using world = sessionAt({ a });
    await world.send(0);
    for (const name of [1, 2]) {
      world.clock.stall(4_000);
      world.send(name);
    }
    world.clock.stall(4_000);
    await settle();
    assertEquals([a.seen, world.dials.length], [[0, 1, 2], 1]);
  });

  it("restores policies only in a new cluster, and holds only queue calls meanwhile", async () => {
    const a = member();
    using world = sessionAt({ a });
    world.policies.declare("q", { concurrency: 2 });
    await world.clock.advance(0);
    for (const clusterId of ["first", "second"]) {
      assertEquals(a.seen, ["configure"]);
      Object.assign(a, { clusterId, held: [] }).stream.close();
      await world.clock.advance(0);
    }
    assertEquals(a.seen.splice(0), ["configure", "configureIfAbsent"]);
    for (const type of ["queue", "worker", "other"]) world.send(type, {}, type);
    await world.clock.advance(0);
    a.response = { type: "interrupted" };
    a.held[0]();
    await world.clock.advance(0);
    assertEquals(a.seen.splice(0), ["other", "configureIfAbsent"]);
    a.response = undefined;
    a.held.at(-1)();
    await world.clock.advance(0);
    assertEquals(a.seen, ["queue", "worker"]);
  });

  it("fails only the queue whose policy the new cluster has no room for", async () => {
    const a = member();
    using world = sessionAt({ a });
    world.policies.declare("q", { concurrency: 2 });
    await world.clock.advance(0);
    const response = { type: "threw", error: ["ClusterError", "no room", "tooLarge"], details: "" };
    Object.assign(a, { clusterId: "second", response }).stream.close();
    await world.clock.advance(0);
    await assertRejects(
      () => world.policies.whenInForce("q", {}, () => {}),
      Error,
      "no room",
    );
    a.response = undefined;
    assertEquals(await world.send(1, {}, "queue"), "done");
  });
});
