// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { addressOf, block, entry, listed, Solo, source, words } from "./_harness.ts";
import { FaultWorld } from "./_harness_world.ts";
import type { Packet } from "../messages.ts";
import type { ScuttlebuttEvent } from "../mod.ts";

function eventsOf(solo: Solo): readonly string[] {
  return words(solo.of("event").map(({ event }) => event as ScuttlebuttEvent));
}

function wants([packet]: readonly Packet[]): readonly string[] {
  if (packet?.type !== "synAck") return [];
  return packet.digest.filter(({ want }) => want).map(({ id }) => id);
}

/** Extends Bun's 5 s default timeout for slow tests. */
const LONG = { timeout: 120_000 };

describe("lifecycle", () => {
  it("a node that left is removed, and neither a digest nor a delta brings it back", () => {
    const solo = new Solo();
    solo.delta(block("b", [entry("k", "v", 1), entry("_internal:left", "", 2)]));
    assertEquals(eventsOf(solo), ["join b", "upsertKey b k=v", "leave b"]);
    solo.syn([listed("b", 2, { left: true })], { known: 9 });
    assertEquals(eventsOf(solo), []);
    solo.run(66_000);
    assertEquals(eventsOf(solo), ["expired b"]);
    assertEquals(solo.core.node("b"), undefined);
    const later = { heartbeat: 1000 };
    for (const left of [true, false]) {
      assertEquals(wants(solo.syn([listed("b", 2, { ...later, left })], { known: 9 })), []);
    }
    assertEquals(solo.delta(block("b", [entry("k", "v", 1)], later)), []);
    assertEquals(solo.core.node("b"), undefined);
    // A new generation is admitted.
    assertEquals(words(solo.delta(block("b", [], { generation: 2 }))), ["join b"]);
  });

  it("ignores an unknown node that has already left", () => {
    const solo = new Solo();
    assertEquals(solo.delta(block("b", [], { left: true })), []);
    assertEquals(solo.delta(block("b", [], { down: true })), []);
    assertEquals(wants(solo.syn([listed("b", 1, { left: true })], { known: 9 })), []);
    assertEquals(wants(solo.syn([listed("b", 1, { down: true })], { known: 9 })), []);
    assertEquals(solo.core.nodes().length, 1);
  });

  it("does not send down or departed nodes to peers that do not know them", () => {
    const solo = new Solo();
    solo.delta(
      block("b", [entry("k", "v", 1)]),
      block("c", [entry("_internal:left", "", 1)]),
      block("d", [entry("k", "v", 1)]),
    );
    // Each page lists one of three peers, which slows failure detection.
    for (let heartbeat = 2; heartbeat < 70; heartbeat++) {
      solo.run(500);
      solo.syn([listed("d", 1, { heartbeat })], { known: 9 });
    }
    assertEquals(solo.core.nodes().map(({ id, down, left }) => [id, down, left]), [
      ["a", false, false],
      ["b", true, false],
      ["c", false, true],
      ["d", false, false],
    ]);
    const taught = ([packet]: readonly Packet[]): readonly string[] =>
      packet?.type === "synAck" ? packet.delta.map(({ id }) => id) : [];
    assertEquals(taught(solo.syn([listed("z", 1)])), ["a", "d"]);
    const want = { want: true, heartbeat: 0 };
    assertEquals(
      taught(solo.syn([listed("b", 0, want), listed("c", 0, want)], { known: 9 })),
      [],
    );
    // Peers that already list this generation get the remaining entries.
    assertEquals(taught(solo.syn([listed("b", 0), listed("c", 0)], { known: 9 })), ["b", "c"]);
  });

  it("a record halfway to its removal is neither listed nor served", () => {
    const solo = new Solo();
    solo.delta(block("b", [entry("k", "v", 1)]));
    const lists = (): boolean => {
      const [packet] = solo.syn([listed("b", 0)], { known: 9 });
      assert(packet?.type === "synAck");
      const served = packet.delta.some(({ id }) => id === "b");
      assertEquals(packet.digest.some(({ id }) => id === "b"), served);
      return served;
    };
    solo.run(25_000);
    assert(solo.core.node("b")!.down && lists());
    solo.run(450_000);
    assert(!lists());
    assert(solo.core.node("b") !== undefined);
    solo.run(460_000);
    assertEquals(solo.core.node("b"), undefined);
  });

  it(
    "every survivor emits down and expired once for a crashed node, which never rejoins",
    LONG,
    () => {
      // Use the minimum expiry for this interval, then run four times as long.
      const w = new FaultWorld({ seed: 38, settings: { downExpiryMs: 160_000 }, checks: false });
      const nodes = w.form(12);
      w.run(5000);
      const victim = nodes[5]!;
      w.crash(victim);
      w.run(800_000);
      for (const node of nodes.filter((one) => one !== victim)) {
        const about = words(node.events.filter(({ id }) => id === victim.id));
        assertEquals(about, [`join ${victim.id}`, `down ${victim.id}`, `expired ${victim.id}`]);
        assertEquals(node.core.nodes().length, 11);
        assertEquals(node.core.scuttlebuttStats.graves, 1);
      }
      w.check();
    },
  );

  it("readmits a node partitioned past its expiry when its heartbeat increases", LONG, () => {
    const w = new FaultWorld({ seed: 39, settings: { downExpiryMs: 160_000 }, checks: false });
    const nodes = w.form(8);
    const [alone, ...others] = nodes;
    alone!.core.upsertLocal("k", "v", w.now);
    w.run(5000);
    w.part([alone!], others);
    // Isolation handling delays expiry while most peers are down.
    w.run(400_000);
    for (const { core } of others) assertEquals(core.node(alone!.id), undefined);
    w.heal();
    w.run(120_000);
    for (const node of others) {
      assertEquals(node.core.node(alone!.id)?.down, false);
      const about = words(node.events.filter(({ id }) => id === alone!.id));
      assertEquals(about.slice(-3), [
        `expired ${alone!.id}`,
        `join ${alone!.id}`,
        `upsertKey ${alone!.id} k=v`,
      ]);
    }
    w.check();
  });

  it("a new generation inherits no keys", LONG, () => {
    const w = new FaultWorld({ seed: 40 });
    const nodes = w.form(8);
    const old = nodes[3]!;
    old.core.upsertLocal("old", "1", w.now);
    old.core.upsertLocal("both", "1", w.now);
    w.run(10_000);
    w.crash(old);
    const young = w.add(old.id, { generation: old.core.localNode.generation + 1 });
    young.core.upsertLocal("both", "2", w.now);
    w.join(young, [nodes[0]!]);
    w.run(10_000);
    for (const { core } of nodes.filter((one) => one !== old)) {
      const { entries, addr } = core.node(old.id)!;
      assertEquals(entries.map(({ key, value }) => [key, value]), [["both", "2"]]);
      assertEquals(addr, young.address);
    }
    w.check();
  });

  it("raises the generation above a claim on the local id, at most three times a minute", () => {
    const solo = new Solo({ generation: 10 });
    solo.upsert("k", "v");
    const claim = (generation: number): readonly ScuttlebuttEvent[] => {
      solo.syn([listed("a", 1, { generation })], { known: 9 });
      return solo.events;
    };
    assertEquals(claim(15), [{ type: "conflict", id: "a", generation: 16, persistent: false }]);
    assertEquals(solo.held("a"), ["k=v@1"]);
    assertEquals(claim(15), []);
    assertEquals(claim(20).length + claim(30).length, 2);
    assertEquals(claim(40), [{ type: "conflict", id: "a", generation: 31, persistent: true }]);
    assertEquals(claim(50), []);
    solo.now += 61_000;
    assertEquals(claim(50), [{ type: "conflict", id: "a", generation: 51, persistent: false }]);
  });

  it("notifies a running node that a tombstone of a later generation supersedes it", () => {
    const solo = new Solo();
    solo.delta(block("b", [entry("k", "v", 1), entry("_internal:left", "", 2)], { generation: 9 }));
    solo.run(66_000);
    assertEquals(solo.core.node("b"), undefined);
    const asked = (generation: number, from: string): readonly (readonly [string, number])[] => {
      const response = solo.syn([listed("b", 1, { generation })], {
        known: 9,
        source: source(from),
      })[0];
      if (response?.type !== "synAck") return [];
      return response.digest.filter(({ want }) => want).map((one) => [one.id, one.generation]);
    };
    assertEquals(asked(7, "b"), [["b", 9]]);
    // Peers that only relay the old generation are not notified.
    assertEquals(asked(7, "c"), []);
    assertEquals(asked(10, "b"), [["b", 10]]);
  });

  it("sends the known address to a node with the same generation at another address", () => {
    const solo = new Solo();
    solo.delta(block("b", [entry("k", "v", 1)], { addr: "10.0.0.77:7000" }));
    const shown = (addr: string): readonly string[] => {
      const response =
        solo.syn([listed("b", 1)], { known: 9, source: { ...source("b"), addr } })[0];
      return response?.type === "synAck"
        ? response.delta.map(({ id, addr }) => `${id} ${addr}`)
        : [];
    };
    assertEquals(shown("10.0.0.78:7000"), ["b 10.0.0.77:7000"]);
    assertEquals(shown("10.0.0.77:7000"), []);
  });

  it("raises the generation when a peer requests a later generation of the local id", () => {
    const solo = new Solo({ generation: 7 });
    const request = { generation: 9, heartbeat: 0, want: true };
    solo.syn([listed("a", 0, request)], { known: 9 });
    assertEquals(solo.events, [{ type: "conflict", id: "a", generation: 10, persistent: false }]);
    solo.syn([listed("a", 0, request)], { known: 9 });
    assertEquals(solo.events, []);
  });

  it("raises the generation for an unissued version or heartbeat, or another address", () => {
    const solo = new Solo({ generation: 10 });
    solo.syn([listed("a", 1, { generation: 10, heartbeat: 0 })], { known: 9 });
    assertEquals(solo.core.localNode.generation, 11);
    solo.syn([listed("a", 0, { generation: 11, heartbeat: 99 })], { known: 9 });
    assertEquals(solo.core.localNode.generation, 12);
    solo.syn([], { source: source("a", { generation: 12, addr: addressOf("q") }) });
    assertEquals(solo.core.localNode.generation, 13);
    assertEquals(solo.of("conflict"), [
      { type: "conflict", name: "a", known: addressOf("a"), claimed: addressOf("q") },
    ]);
    assertEquals(solo.sent, []);
  });

  it("keeps running when a peer claims the maximum generation", () => {
    const solo = new Solo({ generation: 10 });
    solo.syn([listed("a", 1, { generation: 2 ** 53 - 1 })], { known: 9 });
    assertEquals(solo.events, [
      { type: "conflict", id: "a", generation: 10, persistent: true },
    ]);
    assertEquals(solo.sent.map(({ type }) => type), ["synAck"]);
  });

  it("raises the generation for a delta with unissued versions of the local id", () => {
    const solo = new Solo({ generation: 3 });
    solo.upsert("k", "1");
    assertEquals(solo.delta(block("a", [entry("k", "2", 1)], { generation: 2 })), []);
    const events = solo.delta(block("a", [entry("k", "2", 9)], { generation: 3, heartbeat: 0 }));
    assertEquals(events.map(({ type }) => type), ["conflict"]);
    assertEquals(solo.core.localNode.generation, 4);
    assertEquals(solo.held("a"), ["k=1@1"]);
  });

  it("keeps only the latest maxGraves tombstones", () => {
    const solo = new Solo({ maxGraves: 2, leftExpiryMs: 1000 });
    for (const id of ["b", "c", "d"]) {
      solo.delta(block(id, []));
      solo.delta(block(id, [entry("_internal:left", "", 1)], { heartbeat: 2 }));
      solo.run(12_000);
      assertEquals(solo.core.node(id), undefined);
    }
    assertEquals(solo.core.scuttlebuttStats.graves, 2);
    assertEquals(words(solo.delta(block("b", []), block("c", []), block("d", []))), ["join b"]);
  });

  it("contacts down peers, but not departed ones, to heal mutual suspicion", () => {
    const solo = new Solo();
    solo.delta(block("b", []), block("c", []));
    solo.delta(block("c", [entry("_internal:left", "", 1)], { heartbeat: 2 }));
    solo.run(25_000);
    assert(solo.core.node("b")!.down);
    const greeted = solo.run(5000).flatMap((effect) => effect.type === "send" ? [effect.to] : []);
    assert(greeted.length >= 4 && greeted.length <= 10, `${greeted.length}`);
    assertEquals([...new Set(greeted)], [addressOf("b")]);
  });

  it("syncs with a live peer once a minute, unless disabled", () => {
    for (const [syncIntervalMs, min, max] of [[60_000, 4, 5], [0, 0, 0]] as const) {
      const solo = new Solo({ syncIntervalMs });
      solo.delta(block("b", []));
      let syncs = 0;
      for (let second = 1; second <= 330; second++) {
        const effects = solo.run(1000);
        for (const effect of effects) {
          if (effect.type !== "exchange") continue;
          assertEquals(effect.to, addressOf("b"));
          syncs++;
          const { exchange } = effect;
          solo.step({ type: "exchangeFailed", exchange, reason: "" });
        }
        solo.syn([listed("b", 0, { heartbeat: second + 1 })]);
      }
      assert(syncs >= min && syncs <= max, `${syncs}`);
    }
  });

  it("postpones expiry while most peers are down", () => {
    const solo = new Solo();
    const ids = [..."bcdefghijk"];
    solo.delta(...ids.map((id) => block(id, [])));
    let heartbeat = 1;
    const live = (ids: readonly string[], ms: number): readonly string[] => {
      const seen: string[] = [];
      for (let passed = 0; passed < ms; passed += 5000) {
        solo.run(5000);
        seen.push(...eventsOf(solo));
        heartbeat++;
        solo.syn(ids.map((id) => listed(id, 0, { heartbeat })), { known: 99 });
      }
      return seen;
    };
    const downs = live([..."hijk"], 1_000_000);
    assertEquals(downs, [..."bcdefg"].map((id) => `down ${id}`));
    const after = live([..."ghijk"], 20_000);
    assertEquals(after, ["up g", ...[..."bcdef"].map((id) => `expired ${id}`)]);
  });

  it("keeps down nodes for at most three more expiry periods", () => {
    const solo = new Solo({ downExpiryMs: 160_000 });
    solo.delta(...[..."bcdef"].map((id) => block(id, [])));
    const count = (ms: number): number => {
      const effects = solo.run(ms);
      return effects.filter((one) => one.type === "event" && one.event.type === "expired").length;
    };
    assertEquals([count(20_500 + 630_000), count(20_000)], [0, 5]);
  });
});
