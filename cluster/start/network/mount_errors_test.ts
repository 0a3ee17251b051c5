// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { Node } from "../../../membership/mod.ts";
import { MemoryLogStore, MemorySnapshotStore, RaftNode } from "../../../raft/mod.ts";
import { freePorts } from "../../../tests/_free_ports.ts";
import { needs } from "../../../tests/_needs.ts";
import { http2, listen } from "../../../transport/mod.ts";
import { Cluster, gossip, raft } from "../../mod.ts";

const SLOW = { timeout: 60_000 };
const REMEDY = /401.*before the login/;
const login = () => listen({ fetch: () => new Response(null, { status: 401 }) });

describe("a peer whose routes are behind a login", needs("net"), () => {
  for (const strategy of [raft, gossip]) {
    it(`appears in the log and health of ${strategy.name}()`, SLOW, async () => {
      await using own = await login();
      await using seed = await login();
      const { promise, resolve } = Promise.withResolvers();
      const warn = (line, fields) =>
        REMEDY.test(`${line} ${fields?.error}`) &&
        resolve([`${line} ${fields?.error}`, member.health.reasons.join()]);
      await using member = new Cluster({
        advertiseAddr: own.addr,
        coordination: strategy(),
        logger: { debug() {}, info() {}, warn, error() {} },
      });
      member.start([seed.addr]).catch(() => {});
      for (const text of await promise) {
        assertMatch(text, REMEDY);
        assert(!/start (it|one)/.test(text), text);
      }
    });
  }

  it("appears in the health of a Node without a logger", SLOW, async () => {
    await using own = await login();
    await using seed = await login();
    await using node = new Node({
      name: "a",
      clusterName: "c",
      advertiseAddr: own.addr,
      logger: false,
    });
    await node.start([own.addr, seed.addr]);
    assertMatch(node.health.lastError.message, REMEDY);
  });

  it("appears in the status of a RaftNode until the login is removed", SLOW, async () => {
    const transports = [http2(), http2()];
    const routes = transports.map((transport) => transport.routes());
    let hasLogin = true;
    await using first = await listen({ fetch: routes[0].fetch });
    await using second = await listen({
      fetch: (request, env) =>
        hasLogin ? new Response(null, { status: 401 }) : routes[1].fetch(request, env),
    });
    const bootstrap = [{ id: "a", address: first.addr }, { id: "b", address: second.addr }];
    const open = (index) =>
      RaftNode.open({
        ...bootstrap[index],
        bootstrap,
        clusterName: "c",
        transport: transports[index],
        log: new MemoryLogStore(),
        snapshots: new MemorySnapshotStore(),
        stateMachine: { apply: (all) => all, snapshot: () => [], restore: async () => {} },
        logger: false,
      });
    await using a = await open(0);
    await using _b = await open(1);
    for await (const { unreachable } of a.watch()) if (REMEDY.test(unreachable.b)) break;
    hasLogin = false;
    for await (const { leader } of a.watch()) if (leader !== undefined) break;
    assertEquals(a.status.unreachable, {});
  });
});

describe("the start of a mounted member", needs("net"), () => {
  it("refuses to advertise an unspecified address", async () => {
    for (const advertiseAddr of ["0.0.0.0:3000", "[::]:3000"]) {
      assertThrows(() => new Cluster({ advertiseAddr }), Error, '":3000" to detect');
      await assertRejects(
        () => Cluster.join({ advertiseAddr, listen: "127.0.0.1:0" }),
        Error,
        "can dial",
      );
    }
  });

  it("leaves no unhandled rejection when a hot reload interrupts a start", SLOW, async () => {
    const [advertiseAddr, absent] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
    const options = { advertiseAddr, logger: false };
    await using first = new Cluster(options);
    const interrupted = first.start([advertiseAddr, absent]);
    await using second = new Cluster(options);
    await second.start();
    await assertRejects(() => interrupted, Error, "stopped");
  });

  it("closes the members of earlier hot reloads", SLOW, async () => {
    let routes;
    await using server = await listen({ fetch: (request, env) => routes.fetch(request, env) });
    const load = async () => {
      const member = new Cluster({ advertiseAddr: server.addr, partitions: 3, logger: false });
      routes = member.routes();
      await member.start([server.addr]);
      return member;
    };
    await using first = await load();
    await using second = await load();
    await using third = await load();
    for (const old of [first, second]) {
      await assertRejects(() => old.pauseRebalancing(0), Error, "stopped");
    }
    await third.store("s").set("k", 1);
  });

  it("logs one line and no warning for a seed that is not up yet", SLOW, async () => {
    const seeds = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
    const lines = [];
    const retried = Promise.withResolvers();
    const logger = Object.fromEntries(
      ["debug", "info", "warn", "error"].map((level) => [level, (line) => {
        if (level !== "debug" && /seed|alone|joined/.test(line)) lines.push(`${level} ${line}`);
        if (line.includes("could not be joined")) retried.resolve();
      }]),
    );
    await using node = new Node({
      name: "a",
      clusterName: "c",
      advertiseAddr: seeds[0],
      logger,
      rejoinIntervalMs: 100,
    });
    await node.start(seeds);
    await retried.promise;
    assertEquals(lines, [`info no other seed is up yet; this node will join ${seeds[1]} later`]);
  });
});
