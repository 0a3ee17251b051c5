// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import type { Discovery } from "../../discovery/discovery.ts";
import { keptLog } from "./_harness.ts";
import { addressOf, names, world } from "./_harness_world.ts";
import { JoinError } from "../errors.ts";
import { StoppedError } from "../../kit/stopped_error.ts";
import { Node } from "../node.ts";
import { settle } from "../../tests/support/virtual_clock.ts";

describe("Node discovery", () => {
  function fixed(addresses: () => readonly string[]): Discovery & { calls: number } {
    return {
      source: "test",
      calls: 0,
      discover() {
        this.calls += 1;
        return Promise.resolve(addresses());
      },
    };
  }

  it("merges two halves started with disjoint seeds", async () => {
    const { create, clock, during, end } = world(7);
    const allAddresses = ["a", "b", "c", "d"].map(addressOf);
    let found: readonly string[] = [];
    const discovery = fixed(() => found);
    const [a, b, c, d] = ["a", "b", "c", "d"].map((name) => create(name, { discovery })) as [
      Node,
      Node,
      Node,
      Node,
    ];
    await during(a.start([]));
    await during(b.start([addressOf("a")]));
    await during(c.start([]));
    await during(d.start([addressOf("c")]));
    await clock.advance(5_000);
    assertEquals([a, b, c, d].map((node) => names(node.peers)), ["ab", "ab", "cd", "cd"]);
    found = allAddresses;
    const healed = () => [a, b, c, d].every((node) => names(node.peers) === "abcd");
    assert(await clock.until(healed, 70_000));
    await end();
  });

  it("a start that finds no peers logs it and keeps retrying", async () => {
    const { create, clock, during, end } = world();
    const log = keptLog();
    let fail = true;
    const discovery: Discovery = {
      source: "test",
      discover: () =>
        fail ? Promise.reject(new Error("no response")) : Promise.resolve([addressOf("b")]),
    };
    const a = create("a", { discovery, logger: log });
    await during(a.start([]));
    assertEquals(log.lines.filter((line) => line === "warn the node starts alone").length, 1);
    assertStringIncludes(a.health.lastError!.message, "no response");
    assertEquals(a.health.discovery?.failures, ["test: no response"]);
    const b = create("b");
    await during(b.start([]));
    fail = false;
    assert(await clock.until(() => names(a.peers) === "ab", 10_000));
    await end();
  });

  it("a hanging discovery blocks neither stop() nor aborting start()", async () => {
    const { create, during, end } = world();
    const discovery: Discovery = { source: "test", discover: () => new Promise(() => {}) };
    const a = create("a", { discovery });
    const abort = new AbortController();
    const starting = assertRejects(() => a.start([], { signal: abort.signal }), Error, "enough");
    await settle();
    abort.abort(new Error("enough"));
    await starting;
    await during(a.stop());
    await end();
  });

  it("runs every rejoin interval ±10%, and skips live members", async () => {
    const { cluster, clock, end } = world();
    const allAddresses = ["a", "b", "c"].map(addressOf);
    const discovery = fixed(() => allAddresses);
    const [a] = await cluster(3, { discovery }) as [Node, Node, Node];
    const opened = a.stats.counted;
    const before = discovery.calls;
    await clock.advance(600_000);
    const rounds = (discovery.calls - before) / 3;
    assert(rounds >= 9 && rounds <= 11.2, `${rounds} rounds in 10 minutes`);
    assertEquals(names(a.peers), "abc");
    assertEquals(a.stats.counted.eventNodeJoin, opened.eventNodeJoin);
    await end();
  });

  it("rejoinIntervalMs: Infinity disables rediscovery", async () => {
    const { create, clock, during, end } = world();
    const discovery = fixed(() => []);
    const a = create("a", { discovery, rejoinIntervalMs: Infinity });
    await during(a.start([]));
    await clock.advance(600_000);
    assertEquals(discovery.calls, 1);
    await end();
  });

  it("retries a name until it resolves", async () => {
    const { create, clock, during, end } = world();
    let found: readonly string[] | undefined = undefined;
    const lookUp = () =>
      found === undefined ? Promise.reject(new Error("ENOTFOUND")) : Promise.resolve(found);
    const none = () => Promise.reject(new Error("ENODATA"));
    const resolver = { resolve4: lookUp, resolve6: none, resolveSrv: none };
    const a = create("a", { resolver });
    const b = create("b");
    await during(b.start([]));
    await assertRejects(() => during(a.start(["peers.test:80"])), JoinError, "ENOTFOUND");
    found = ["10.0.0.2"];
    assert(await clock.until(() => names(a.peers) === "ab" && names(b.peers) === "ab", 10_000));
    await end();
  });

  it("merges two pairs when the only seed comes up", async () => {
    const { create, clock, during, end } = world(3);
    const [a, b] = ["a", "b"].map((name) => create(name)) as [Node, Node];
    await during(a.start([]));
    await during(b.start([addressOf("a")]));
    await assertRejects(() => during(b.start([addressOf("c")])), JoinError);
    await clock.advance(30_000);
    const [c, d] = ["c", "d"].map((name) => create(name)) as [Node, Node];
    await during(c.start([]));
    await during(d.start([addressOf("c")]));
    const whole = () => [a, b, c, d].every((node) => names(node.peers) === "abcd");
    assert(await clock.until(whole, 140_000));
    await end();
  });

  it("resolves host names, and reports invalid results without dropping valid ones", async () => {
    const { create, during, end } = world();
    const b = create("b");
    await during(b.start([]));
    const none = () => Promise.reject(new Error("ENODATA"));
    const resolver = {
      resolve4: (name: string) => name === "b.test" ? Promise.resolve(["10.0.0.2"]) : none(),
      resolve6: none,
      resolveSrv: none,
    };
    const odd = ["b.test:80", "nobody.test:80", "10.0.0.3", 7, undefined] as readonly string[];
    const a = create("a", { resolver, discovery: fixed(() => odd) });
    await during(a.start([]));
    assertEquals(names(a.peers), "ab");
    assertEquals(a.health.discovery?.addresses, ["10.0.0.2:80"]);
    assertEquals(a.health.discovery?.failures.length, 4);
    const broken = { source: "broken", discover: () => undefined } as unknown as Discovery;
    const c = create("c", { discovery: broken });
    await during(c.start([]));
    assertEquals(c.health.discovery?.failures.length, 1);
    await end();
  });

  it("may report a failure after returning", async () => {
    const { create, during, end } = world();
    let late = () => {};
    const a = create("a", {
      discovery: {
        source: "test",
        discover: ({ onFailure } = {}) => {
          late = () => onFailure?.({ source: "slow", error: new Error("too late") });
          return Promise.resolve([]);
        },
      },
    });
    await during(a.start([]));
    late();
    assertEquals(a.health.discovery?.failures, []);
    await end();
  });

  it("may stop the node and then fail, leaving no peers", async () => {
    const { create, during, end } = world();
    const a = create("a", {
      discovery: {
        source: "test",
        discover: () => {
          void a.stop();
          return Promise.reject(new Error("unheard"));
        },
      },
    });
    await assertRejects(() => during(a.start([])), StoppedError);
    await end();
  });

  it("logs background failures at most once a minute", async () => {
    const { create, clock, during, end } = world();
    const log = keptLog();
    const a = create("a", {
      logger: log,
      discovery: { source: "test", discover: () => Promise.reject(new Error("SERVFAIL")) },
    });
    await during(a.start([]));
    await clock.advance(50_000);
    const lines = log.lines.filter((line) => line === "warn missing peers could not be joined");
    assertEquals(lines.length, 1);
    assertStringIncludes(a.health.lastError!.message, "SERVFAIL");
    await end();
  });

  it("truncates long address lists in errors", async () => {
    const { create, during, end } = world();
    const given = Array.from({ length: 500 }, (_, i) => `peer-${i}.test:80`);
    const none = () => Promise.reject(new Error("ENOTFOUND"));
    const a = create("a", { resolver: { resolve4: none, resolve6: none, resolveSrv: none } });
    const error = await assertRejects(() => during(a.start(given)), JoinError, "and 492 more");
    assert(error.message.length < 2_000, `${error.message.length} characters`);
    assertEquals(error.addresses.length, 500);
    await end();
  });

  it("reports the likely cause when a peer closes the stream without replying", async () => {
    const { create, during, end } = world();
    const a = create("a", { clusterName: "other" });
    const b = create("b");
    await during(a.start([]));
    await assertRejects(
      () => during(b.start([addressOf("a")])),
      JoinError,
      "without replying, as it does to another cluster",
    );
    await end();
  });

  it("records no search without seeds or discovery", async () => {
    const { create, clock, during, end } = world();
    const a = create("a");
    await during(a.start([]));
    await clock.advance(5_000);
    assertEquals(a.health.discovery, undefined);
    await end();
  });

  it("start() remembers earlier addresses, including unresponsive ones", async () => {
    const { create, clock, during, end } = world(5);
    const [a, b] = ["a", "b"].map((name) => create(name)) as [Node, Node];
    await during(a.start([]));
    await assertRejects(() => during(b.start([addressOf("c")])), JoinError);
    await during(b.start([addressOf("a")]));
    const c = create("c");
    await during(c.start([]));
    assert(await clock.until(() => [a, b, c].every((n) => names(n.peers) === "abc"), 140_000));
    await end();
  });

  it("start() succeeds for the first node of a shared seed list", async () => {
    const { create, clock, during, end } = world();
    const allAddresses = ["a", "b", "c"].map(addressOf);
    const log = keptLog();
    const a = create("a", { logger: log });
    await during(a.start(allAddresses));
    assertEquals(
      log.lines.filter((line) => line.startsWith("info no other seed is up yet")).length,
      1,
    );
    const b = create("b");
    await during(b.start(allAddresses));
    assert(await clock.until(() => names(a.peers) === "ab" && names(b.peers) === "ab", 5_000));
    await end();
  });

  it("start() through a node with the same name logs that it is alone", async () => {
    const { create, during, end } = world();
    const [log, twins] = [keptLog(), keptLog()];
    await during(create("a").start([]));
    const twin = create("b", { name: "a", logger: twins });
    await during(twin.start([addressOf("a")]));
    const warning =
      "warn the node is still alone: the responding peer may have the same name or address";
    assertEquals(twins.lines.filter((line) => line.startsWith("warn")), [warning]);
    await during(create("c", { logger: log }).start([addressOf("a")]));
    assertEquals(log.lines.filter((line) => line.startsWith("warn")), []);
    await end();
  });

  it("logs added, changed and removed peers", async () => {
    const { create, clock, during, end } = world();
    const log = keptLog();
    const a = create("a", { logger: log });
    await during(a.start([]));
    const b = create("b");
    await during(b.start([addressOf("a")]));
    await during(b.changeState("participant"));
    assert(await clock.until(() => a.peers[1]?.state === "participant", 5_000));
    await during(b.stop());
    assert(await clock.until(() => a.peers.length === 1, 5_000));
    const changes = log.fields.filter((_, i) => log.lines[i] === "debug the peers changed");
    assertEquals(changes, [
      { node: "a", count: 2, changes: "b: viewer" },
      { node: "a", count: 2, changes: "b: participant" },
      { node: "a", count: 1, changes: "b: gone" },
    ]);
    await end();
  });
});
