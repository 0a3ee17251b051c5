// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { addressOf, block, entry, LABEL, listed, Solo, source } from "./tests/_harness.ts";
import { REJECT_OVERLOADED, type StreamMessage } from "./messages.ts";

const none = { answered: 0, self: 0, overloaded: 0, unreachable: 0, cluster: 0, name: 0 };

function replyFrom(id: string, label = LABEL): StreamMessage {
  const prefix = { source: source(id, { addr: "10.9.0.1:1" }), known: 1, exchange: 1 };
  return { type: "joinReply", ...prefix, label, last: true, delta: [] };
}

describe("Scuttlebutt statistics", () => {
  it("counts each stream exchange once, by result", () => {
    const solo = new Solo();
    const begin = (): number => {
      solo.join(addressOf("b"));
      return solo.of("exchange")[0]!.exchange;
    };
    const results = () => solo.core.scuttlebuttStats.exchanges;
    const first = begin();
    assertEquals(results(), none); // in progress
    solo.respond(first, replyFrom("b"));
    assertEquals(results(), { ...none, answered: 1 });
    solo.respond(first, replyFrom("b")); // already completed
    solo.step({ type: "exchangeFailed", exchange: first, reason: "late" });
    assertEquals(results(), { ...none, answered: 1 });

    solo.step({ type: "exchangeFailed", exchange: begin(), reason: "refused" });
    solo.step({ type: "response", exchange: begin(), bytes: new Uint8Array(3) });
    assertEquals(results(), { ...none, answered: 1, unreachable: 2 });
    solo.respond(begin(), { type: "reject", code: REJECT_OVERLOADED, a: 1000, b: 0 });
    solo.respond(begin(), replyFrom("b", "other"));
    solo.respond(begin(), replyFrom("a"));
    const local = { ...replyFrom("a"), source: source("a") } as StreamMessage;
    solo.respond(begin(), local);
    assertEquals(results(), {
      answered: 1,
      self: 1,
      overloaded: 1,
      unreachable: 2,
      cluster: 1,
      name: 1,
    });
  });

  it("counts watcher events by type", () => {
    const solo = new Solo();
    solo.delta(block("b", [entry("k", "1", 1), entry("l", "1", 2)]));
    solo.delta(block("b", [entry("k", undefined, 3)], { from: 2 }));
    solo.delta(block("b", [entry("k", undefined, 3)], { from: 2 })); // no change
    solo.run(21_000);
    const { events } = solo.core.scuttlebuttStats;
    const reported = { join: 1, upsertKey: 2, deleteKey: 1, down: 1 };
    assertEquals(events, { up: 0, leave: 0, expired: 0, conflict: 0, ...reported });
  });

  it("records heartbeat intervals, excluding stale heartbeats and downtime", () => {
    const solo = new Solo();
    solo.delta(block("b", []));
    const beat = (heartbeat: number) => solo.syn([listed("b", 0, { heartbeat })], { known: 9 });
    const gaps = () => {
      const { count, sumMs, atMost } = solo.core.scuttlebuttStats.heartbeatGaps;
      return [count, sumMs, Object.fromEntries(atMost)] as const;
    };
    assertEquals(gaps()[0], 0);
    solo.run(500);
    beat(2);
    beat(2);
    beat(1);
    solo.run(12_000); // above the detector's maximum interval
    beat(3);
    const [count, sumMs, atMost] = gaps();
    assertEquals([count, sumMs], [2, 12_500]);
    assertEquals([250, 500, 10_000, 25_000].map((ms) => atMost[ms]), [0, 1, 1, 2]);
    solo.run(300_000);
    assertEquals(solo.core.node("b")!.down, true);
    beat(4);
    assertEquals(gaps()[0], 2);
    solo.run(1000);
    beat(5);
    assertEquals(gaps().slice(0, 2), [3, 13_500]);
  });
});
