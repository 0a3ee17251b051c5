// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import type { DnsResolver } from "../../discovery/dns_resolver.ts";
import { scuttlebutt } from "../../gossip/scuttlebutt/mod.ts";
import { StoppedError } from "../../kit/stopped_error.ts";
import { keptLog } from "./_harness.ts";
import { addressOf, names, type World, world, worlds } from "./_harness_world.ts";

/** Creates `b`, whose host name has the addresses that `records` holds at the time. */
function named({ create, network }: World, records: readonly string[], options: object = {}) {
  const of = (isV6: boolean) => () =>
    Promise.resolve(records.filter((ip) => ip.includes(":") === isV6));
  const resolver = { resolve4: of(false), resolve6: of(true) } as unknown as DnsResolver;
  const transport = network.transport(addressOf("b"));
  return create("b", { advertiseAddr: "b.example:80", resolver, transport, ...options });
}

for (const [protocol, world] of worlds) {
  describe(`a host name as advertiseAddr, with ${protocol}`, () => {
    it("is advertised as its IPv4 address, with the node's tags", async () => {
      const it = world();
      const [a] = await it.cluster(1);
      const b = named(it, ["fd00::2", "10.0.0.2"], { tags: { v: "1" } });
      assertEquals([b.advertiseAddr, b.peers[0]!.addr], ["b.example:80", "b.example:80"]);
      await it.during(Promise.all([b.changeState("participant"), b.start([addressOf("a")])]));
      await it.clock.advance(10_000);
      const { addr, state, tags } = a!.peers[1]!;
      assertEquals([addr, state, tags], [addressOf("b"), "participant", { v: "1" }]);
      assertEquals([b.advertiseAddr, b.health.addr, b.peers[1]!.addr], [addr, addr, addr]);
      await it.end();
    });

    it("is recognized among the seeds, in both families", async () => {
      const it = world();
      const b = named(it, ["fd00::2", "10.0.0.2"]);
      await it.during(b.start(["b.example:80"]));
      assertEquals([b.health.isolated, b.health.lastError], [false, undefined]);
      await it.end();
    });

    it("fails the start while it has no usable address, and the start can be repeated", async () => {
      const it = world();
      const records: string[] = [];
      const logger = keptLog();
      const b = named(it, records, { logger });
      const rule =
        "'advertiseAddr' must resolve to an address that peers can dial: current value is b.example:80";
      await assertRejects(() => b.start(), Error, rule);
      records.push("0.0.0.0");
      await assertRejects(() => b.changeState("participant"), Error, rule);
      assertEquals([b.health.phase, b.currentState, it.clock.pending], ["created", "viewer", 0]);
      records.push("10.0.0.3", "10.0.0.2");
      await it.during(b.start());
      assertEquals(b.advertiseAddr, addressOf("b"));
      assert(logger.lines.includes("warn the host name in 'advertiseAddr' has several addresses"));
      await it.end();
    });

    it("does not start a node that is stopped during the lookup", async () => {
      const it = world();
      const b = named(it, ["10.0.0.2"]);
      const rejected = assertRejects(() => b.start(), StoppedError);
      await b.stop();
      await rejected;
      await it.end();
    });
  });
}

describe("node.keys", () => {
  it("keeps the keys that were set before a host name was resolved, and reads them one by one", async () => {
    const it = world(1, scuttlebutt());
    const [a] = await it.cluster(1);
    const b = named(it, ["10.0.0.2"], { tags: { v: "1" } });
    for (const key of ["kept", "deleted", "deleted later"]) b.keys.set(key, "");
    b.keys.delete("deleted");
    assertEquals(await it.during(b.keys.join(["10.0.0.1"])), ["a"]);
    await it.clock.advance(2_000);
    assertEquals(a!.keys.get("b", "deleted later"), "");
    b.keys.delete("deleted later");
    await it.clock.advance(2_000);
    for (const { keys, peers } of [a!, b]) {
      assertEquals([names(peers), keys.get("b", "kept")], ["ab", ""]);
      for (const key of ["deleted", "deleted later", "other", "_internal:tags"]) {
        assertEquals(keys.get("b", key), undefined, key);
      }
      assertEquals(keys.get("z", "kept"), undefined);
    }
    await it.end();
  });
});
