// @ts-nocheck: test code
import { assert, assertEquals, assertThrows } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { StallDetector, TICK_MS } from "./stall_detector.ts";

const RESPONDS = { roundTripMs: 1 };

class Bench {
  detector = new StallDetector();
  connections = new Set();
  nowMs = 0;

  open(isUnanswered = true, peer = "a") {
    const connection = { peer, hasReceived: false, isUnanswered };
    this.connections.add(connection);
    return connection;
  }

  checked(result, peer = "a") {
    this.detector.step({ type: "checked", peer, result }, this.nowMs);
  }

  /** Returns the effects with their times. Without a result, checks stay in progress. */
  run(forMs, result = undefined) {
    const log = [];
    const { connections } = this;
    for (let ms = TICK_MS; ms <= forMs; ms += TICK_MS) {
      for (
        const effect of this.detector.step({ type: "tick", connections }, this.nowMs += TICK_MS)
      ) {
        log.push(`${effect.type} ${ms}`);
        if (effect.type === "replace") connections.delete(effect.connection);
        if (effect.type === "check" && result) this.checked(result, effect.peer);
      }
      for (const connection of connections) connection.hasReceived = false;
    }
    return log;
  }

  msUntilReplaced(result = RESPONDS) {
    const startMs = this.nowMs;
    while (this.connections.size > 0 && this.nowMs - startMs < 60_000) this.run(TICK_MS, result);
    return this.nowMs - startMs;
  }
}

describe("StallDetector", () => {
  it("pings, checks the peer and then replaces, sooner if a response is due", () => {
    const [busy, idle] = [new Bench(), new Bench()];
    busy.open();
    idle.open(false);
    assertEquals(busy.run(9_000, RESPONDS), ["ping 750", "check 1250", "replace 2250"]);
    assertEquals(idle.run(9_000, RESPONDS), ["ping 3000", "check 3500", "replace 4500"]);
  });

  it("keeps the connections of a blocked peer, and checks each peer once at a time", () => {
    const bench = new Bench();
    for (const peer of "aaab") bench.open(true, peer);
    assertEquals(bench.run(60_000).slice(4), ["check 1250", "check 1250"]);
    bench.checked("blocked");
    assertEquals(bench.run(60_000), ["check 250"]);
    bench.checked(RESPONDS);
    assertEquals(bench.run(60_000), Array(3).fill("replace 1000"));
  });

  it("gives up on a host that accepts no socket after 15 s", () => {
    const bench = new Bench();
    bench.open();
    assertEquals(bench.msUntilReplaced("unreachable"), 15_250);
  });

  it("holds no check against a silence that began after it", () => {
    const bench = new Bench();
    const connection = bench.open();
    bench.run(2_000);
    connection.hasReceived = true;
    bench.run(5_000);
    bench.checked(RESPONDS);
    assertEquals(bench.run(9_000), ["check 250"]);
  });

  it("waits longer on a congested link, up to a limit", () => {
    for (const [roundTripMs, graceMs] of [[500, 2_000], [4_000, 8_000]]) {
      const bench = new Bench();
      bench.open();
      assertEquals(bench.msUntilReplaced({ roundTripMs }), 1_250 + graceMs);
    }
  });

  it("backs off once per incident while replacements do not help", () => {
    const bench = new Bench();
    const graces = [0, 0, 4_500, 0, 0, 4_750].map((workedMs) => {
      bench.run(workedMs);
      for (let i = 0; i < 3; i++) bench.open();
      return bench.msUntilReplaced() - 1_250;
    });
    assertEquals(graces, [1_000, 2_000, 4_000, 8_000, 8_000, 1_000]);
  });

  it("does not back off for a connection that was silent at the last replacement", () => {
    const bench = new Bench();
    bench.open();
    bench.run(2_000, RESPONDS);
    bench.open();
    assertEquals(bench.msUntilReplaced(), 2_250);
  });

  it("counts no pause of its own process", () => {
    const bench = new Bench();
    bench.open();
    bench.run(TICK_MS);
    bench.nowMs += 60_000;
    assertEquals(bench.run(TICK_MS, RESPONDS), []);
  });

  it("never replaces a connection that receives something every two seconds", async () => {
    const result = fc.constantFrom(RESPONDS, "blocked", "unreachable");
    await fc.assert(
      fc.property(fc.array(fc.tuple(fc.nat(2_000), fc.boolean(), result)), (steps) => {
        const bench = new Bench();
        const connection = bench.open();
        for (const [gapMs, isUnanswered, result] of steps) {
          Object.assign(connection, { hasReceived: true, isUnanswered });
          bench.open();
          bench.run(gapMs, result);
        }
        assert(bench.connections.has(connection));
      }),
    );
  });

  it("rejects the result of a check that it did not ask for", () => {
    assertThrows(() => new Bench().checked(RESPONDS), Error, "check in progress");
  });
});
