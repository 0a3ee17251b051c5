// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { cluster, DETECTION_MS, keyed, SPREAD_MS, watched } from "./_harness_keys.ts";
import { addressOf, names, world } from "./_harness_world.ts";
import { LeaveError } from "../errors.ts";
import { StoppedError } from "../../kit/stopped_error.ts";
import type { Node } from "../node.ts";

describe("Node with scuttlebutt(): leave(), close() and stop()", () => {
  it("leave() notifies up to three peers, and the node responds until it is closed", async () => {
    const w = world();
    const nodes = await cluster(w, 6);
    const [a, , f] = [nodes[0]!, nodes[1]!, nodes[5]!];
    const reported = nodes.slice(0, 5).map(watched);
    const before = f.stats.driver.exchangesOpened;
    await w.during(f.leave());
    assertEquals(f.stats.driver.exchangesOpened - before, 3);
    assertEquals([f.health.phase, f.localNode.left, names(f.peers)], ["left", true, "abcde"]);
    assert(await w.clock.until(() => reported.every((one) => one.length > 0), SPREAD_MS));
    assertEquals(reported, reported.map(() => ["leave f"]));
    assertEquals(names(a.peers), "abcde");
    assertThrows(() => f.upsertLocal("k", "v"), DOMException, "has left");
    assertThrows(() => f.deleteLocal("k"), DOMException, "has left");
    await assertRejects(() => f.join([addressOf("a")]), DOMException, "has left");
    await assertRejects(() => f.start([]), DOMException, "has left");
    await assertRejects(() => f.changeState("participant"), DOMException, "has left");
    await w.during(f.leave()); // a repeated call notifies peers again
    await w.during(f.close());
    assertThrows(() => f.upsertLocal("k", "v"), StoppedError);
    await w.clock.advance(DETECTION_MS);
    assertEquals(reported, reported.map(() => ["leave f"]));
    await w.end();
  });

  it("leave() tells a node that stays, however many others are leaving too", async () => {
    const w = world();
    const [survivor, ...others] = await cluster(w, 8);
    await w.during(Promise.all(others.map((node) => node.leave())));
    assertEquals(names(survivor.peers), "a");
    await w.end();
  });

  it("leave() rejects when no peer was notified, but still leaves", async () => {
    const w = world();
    const [a, b] = await cluster(w, 2) as [Node, Node];
    w.network.hold(addressOf("b"));
    const error = await assertRejects(() => w.during(a.leave(), 60_000), LeaveError);
    assertEquals(error.attempted, 1);
    assertEquals([a.localNode.left, a.health.phase], [true, "left"]);
    w.network.release(addressOf("b"));
    await w.during(a.leave());
    assert(await w.clock.until(() => b.node("a")!.left, SPREAD_MS));
    await w.end();
  });

  it("leave() of a node without peers ends at once, started or not", async () => {
    const w = world();
    for (const name of ["a", "b"]) {
      const node = w.create(name, keyed());
      if (name === "a") await w.during(node.join([]));
      await w.during(node.leave());
      assertEquals(node.localNode.left, true);
    }
    await w.end();
  });

  it("close() sends no leave message, so peers mark the node down", async () => {
    const w = world();
    const [a, b] = await cluster(w, 2) as [Node, Node];
    const reported = watched(a);
    await w.during(b.close());
    await w.during(b.stop());
    assert(await w.clock.until(() => reported.length > 0, DETECTION_MS));
    assertEquals(reported, ["down b"]);
    await w.end();
  });

  it("stop() and await using send a leave message first", async () => {
    const w = world();
    const [a, b, c] = await cluster(w, 3) as [Node, Node, Node];
    const reported = watched(a);
    await w.during(b.stop());
    await w.during(c[Symbol.asyncDispose]());
    assert(await w.clock.until(() => reported.length > 1, SPREAD_MS));
    assertEquals(reported.sort(), ["leave b", "leave c"]);
    await w.end();
  });

  it("a stopping node emits no events", async () => {
    const w = world();
    const [a, b] = await cluster(w, 2) as [Node, Node];
    const reported = watched(a);
    const [stopped] = [a.stop(), b.stop()];
    await w.during(stopped);
    assertEquals(reported, []);
    await assertRejects(() => a.join([]), StoppedError);
    await assertRejects(() => a.leave(), StoppedError);
    assertThrows(() => a.deleteLocal("k"), StoppedError);
    assertEquals(a.localNode.id, "a");
    await w.end();
  });
});
