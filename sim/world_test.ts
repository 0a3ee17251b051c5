// @ts-nocheck: test code
import { assert, assertEquals, assertNotEquals, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { swim } from "../gossip/swim/swim.ts";
import { participantObserver } from "../membership/view/observers.ts";
import { ViolationError } from "./violation.ts";
import { type World, world, type WorldOptions } from "./world.ts";

const names = (w: World, node: number): string => w.nodes[node]!.peers.map((p) => p.name).join();

function story(seed: number): World {
  const w = world({ seed, nodes: 6 });
  w.lose(0.2);
  w.partition([0, 1], [2, 3]);
  w.advance(20_000);
  w.pause(4, 5000);
  w.crash(5);
  w.advance(10_000);
  w.heal();
  w.restart(5, { address: "new" });
  w.advance(5000);
  return w;
}

describe("world()", () => {
  it("is deterministic for the same seed and calls", () => {
    const [first, second, other] = [story(1), story(1), story(2)];
    assertEquals([first.traceHash, first.events], [second.traceHash, second.events]);
    assertNotEquals(first.traceHash, other.traceHash);
  });

  it("notifies observers when the cluster forms, partitions and heals", () => {
    const w = world({ seed: 3, nodes: 5 });
    const seen: number[] = [];
    const end = w.nodes[0]!.observe((peers) => void seen.push(peers.length));
    w.partition([0, 1], [2, 3, 4]);
    w.advance(40_000);
    assertEquals([names(w, 0), names(w, 3)], ["n0,n1", "n2,n3,n4"]);
    w.heal();
    assert(!w.converged);
    assert(w.expectConverged() > 0);
    assertEquals([seen.at(-1), w.converged], [5, true]);
    end();
    w.crash(1);
    w.expectConverged();
    assertEquals(seen.at(-1), 5);
  });

  it("puts unlisted nodes on the other side of a partition", () => {
    const w = world({ seed: 4, nodes: 4 });
    w.partition([3]);
    w.advance(40_000);
    assertEquals([names(w, 3), names(w, 0)], ["n3", "n0,n1,n2"]);
  });

  it("agrees on key owners after converging, and excludes viewers", () => {
    const w = world({ seed: 5, nodes: 4, participate: false });
    assertThrows(() => w.nodes[0]!.lookup("k", 1));
    for (const node of w.nodes.slice(1)) node.changeState("participant");
    w.advance(2000);
    const owners = w.nodes.map((node) => node.lookup("k", 2).map(({ name }) => name).join());
    assertEquals(new Set(owners).size, 1);
    assert(!owners[0]!.includes("n0"));
  });

  it("crashes, restarts, removes and pauses nodes", () => {
    const w = world({ seed: 6, nodes: 4 });
    w.leave(1);
    w.advance(3000);
    assertEquals([w.nodes[1]!.running, names(w, 0)], [false, "n0,n2,n3"]);
    const { address } = w.nodes[2]!;
    w.crash(2);
    assertEquals([w.nodes[2]!.running, w.nodes[2]!.peers], [false, []]);
    assertThrows(() => w.nodes[2]!.lookup("k", 1), RangeError);
    w.restart(2, { address: "new" });
    w.restart(1);
    w.expectConverged();
    assertNotEquals(w.nodes[2]!.address, address);
    const lost: string[] = [];
    w.nodes[0]!.observe((peers) => void (peers.length < 4 && lost.push("lost")));
    w.pause(3, 25_000);
    w.advance(25_000);
    assert(lost.length > 0, "a 25 s pause exceeds the suspicion timeout of the `fast` preset");
    w.expectConverged();
  });

  it("keeps observers, including wrapped ones, across restarts", () => {
    const w = world({ seed: 7, nodes: 3 });
    const reported: number[] = [];
    w.nodes[0]!.observe(participantObserver((peers) => void reported.push(peers.length)));
    w.restart(0);
    w.expectConverged();
    assertEquals(reported.at(-1), 3);
  });

  it("expectConverged() reports the disagreeing node and the seed", () => {
    const w = world({ seed: 8, nodes: 3, gossip: swim("ckit") });
    w.crash(2);
    const error = assertThrows(() => w.expectConverged({ withinMs: 1000 }), ViolationError);
    assertEquals(error.kind, "liveness");
    assert(/seed 8.*n0 sees 3 of 2.*has \[n2@/.test(error.message), error.message);
  });

  it("keeps an observer unsubscribed across restarts", () => {
    const w = world({ seed: 9, nodes: 3 });
    const calls = [0, 0];
    const twice = () => void calls[0]!++;
    const ends = [w.nodes[0]!.observe(twice), w.nodes[0]!.observe(twice)];
    w.nodes[0]!.observe(() => {
      calls[1]!++;
      return false;
    });
    w.crash(2);
    w.expectConverged();
    assertEquals(calls, [2, 1]);
    for (const end of ends) end();
    w.restart(0);
    w.restart(2);
    w.expectConverged();
    assertEquals(calls, [2, 1]);
  });

  it("rejects out-of-range arguments", () => {
    const refused: readonly WorldOptions[] = [
      ...[0, 1.5, 10_001].map((nodes) => ({ nodes })),
      ...[-1, 0.5].map((seed) => ({ seed })),
      ...[[5, 1], [-1, 1], [NaN, 1], [1, Infinity]].map(([min, max]) => ({
        latencyMs: [min!, max!] as const,
      })),
      // With a zero rejoin interval, virtual time would never advance.
      ...[-1, 0, NaN].map((rejoinIntervalMs) => ({ rejoinIntervalMs })),
    ];
    for (const options of refused) {
      assertThrows(() => world(options), RangeError, undefined, JSON.stringify(options));
    }
    const w = world({ nodes: 2 });
    const misuses: readonly (() => unknown)[] = [
      ...[-1, NaN, Infinity].flatMap((ms) => [
        () => w.advance(ms),
        () => w.pause(0, ms),
        () => w.expectConverged({ withinMs: ms }),
      ]),
      ...[-0.1, 1.1, NaN].map((share) => () => w.lose(share)),
      ...[2, -1, 0.5].flatMap((node) => [() => w.crash(node), () => w.partition([node])]),
      () => w.partition([0], [0, 1]),
    ];
    for (const misuse of misuses) assertThrows(misuse, RangeError, "Cannot", String(misuse));
  });

  it("rejects a reentrant advance() and a state change on a stopped node", () => {
    const w = world({ nodes: 3 });
    w.nodes[0]!.observe(() => {
      assertThrows(() => w.advance(1), RangeError, "time is already advancing");
    });
    w.crash(2);
    w.expectConverged();
    assertThrows(() => w.nodes[2]!.changeState("viewer"), RangeError, "n2 is not running");
  });
});
