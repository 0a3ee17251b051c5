// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assert, assertEquals } from "@std/assert";
import fc from "fast-check";
import { ExtensionDemand, LeaseExtensions } from "./lease_extensions.ts";

const SHORT = { configuredMs: 1_000, wantedMs: 1_000 };
const LONG = { configuredMs: 1_000, wantedMs: 3_000 };
const LONGER = { configuredMs: 1_000, wantedMs: 5_000 };
const recordOf = (leaseMs) => ({ name: "a", leaseMs, session: { number: 7 } });
const update = (leaseMs) => ({ type: "update", name: "a", profile: { leaseMs } });

describe("a slow member", () => {
  it("asks for three leases, up to a minute", () => {
    assertEquals(
      [2_500, 30_000, 60_000].map((leaseMs) => new ExtensionDemand(leaseMs).extendedMs),
      [7_500, 60_000, 60_000],
    );
  });

  it("asks for the whole leases that 24 hops take, and for no more after one pause", () => {
    const after = (renewals, durationMs, hops) => {
      const demand = new ExtensionDemand(2_500);
      for (let i = 0; i < renewals; i++) demand.renewed(durationMs, hops);
      return demand.extendedMs;
    };
    assertEquals([after(99, 620, 2), after(99, 630, 2)], [7_500, 10_000]);
    assertEquals([after(99, 1_200, 4), after(99, 2_000, 4)], [7_500, 12_500]);
    assertEquals(after(1, 60_000, 2), 7_500);
  });

  it("asks after two slow turns in a row, until four leases after the last", () => {
    const demand = new ExtensionDemand(2_500);
    assertEquals([demand.turn(99, 100), demand.turn(99, 200)], [false, false]);
    assertEquals([demand.turn(100, 1_000), demand.turn(2_000, 3_625)], [true, true]);
    assert(!demand.wantsExtension(3_625));
    assertEquals([4_249, 4_250].map((nowMs) => demand.hadSlowTurn(nowMs)), [true, false]);
    demand.turn(300, 4_000);
    assertEquals([13_999, 14_000].map((nowMs) => demand.wantsExtension(nowMs)), [true, false]);
  });
});

describe("LeaseExtensions", () => {
  it("grants an extension once it is committed, and repeats a lost command", () => {
    const extensions = new LeaseExtensions(0);
    assertEquals(extensions.adjust(recordOf(1_000), SHORT, 0), undefined);
    assertEquals(
      [0, 499, 500].map((nowMs) => extensions.adjust(recordOf(1_000), LONG, nowMs)),
      [update(3_000), undefined, update(3_000)],
    );
    assertEquals(extensions.grant(recordOf(1_000), LONG, 500), undefined);
    assertEquals(extensions.grant(recordOf(3_000), LONG, 600), 3_000);
    assertEquals(extensions.grant(recordOf(3_000), SHORT, 600), undefined);
    assertEquals(extensions.adjust(recordOf(3_000), LONG, 9_000), undefined);
  });

  it("grants the recorded length while a longer one commits, and never undercuts that", () => {
    const extensions = new LeaseExtensions(0);
    assertEquals(extensions.adjust(recordOf(1_000), LONGER, 0), update(5_000));
    assertEquals(extensions.adjust(recordOf(1_000), LONG, 500), update(5_000));
    assertEquals(extensions.grant(recordOf(3_000), LONGER, 600), 3_000);
  });

  it("shortens a record when its last extension has run out, also that of an earlier controller", () => {
    const extensions = new LeaseExtensions(100);
    assertEquals(extensions.adjust(recordOf(3_000), SHORT, 3_099), undefined);
    assertEquals(extensions.adjust(recordOf(3_000), SHORT, 3_100), update(1_000));
    assertEquals(extensions.grant(recordOf(3_000), LONG, 3_200), undefined);
    assertEquals(extensions.adjust(recordOf(3_000), LONG, 3_600), update(1_000));
    assertEquals(extensions.adjust(recordOf(1_000), LONG, 4_100), update(3_000));
    assertEquals(extensions.grant(recordOf(3_000), LONG, 4_200), 3_000);
    extensions.prune({ members: [{}, recordOf(3_000)] });
    assertEquals(extensions.adjust(recordOf(3_000), SHORT, 7_199), undefined);
  });

  it("never has a record that is shorter than a valid lease, however late commands commit", () => {
    const step = fc.tuple(
      fc.constantFrom("short", "long", "longer", "commit", "commit", "lose", "elect"),
      fc.constantFrom(0, 300, 3_000),
    );
    fc.assert(
      fc.property(fc.array(step, { maxLength: 60, size: "max" }), (steps) => {
        let extensions = new LeaseExtensions(0);
        let [nowMs, recordedMs] = [0, 1_000];
        const leases = [];
        const log = [];
        for (const [action, afterMs] of steps) {
          nowMs += afterMs;
          if (action === "commit") recordedMs = log.shift()?.profile.leaseMs ?? recordedMs;
          else if (action === "lose") log.shift();
          else if (action === "elect") extensions = new LeaseExtensions(nowMs), log.length = 0;
          else {
            const request = { short: SHORT, long: LONG, longer: LONGER }[action];
            const command = extensions.adjust(recordOf(recordedMs), request, nowMs);
            if (command !== undefined) log.push(command);
            const lengthMs = extensions.grant(recordOf(recordedMs), request, nowMs);
            if (lengthMs) leases.push({ lengthMs, untilMs: nowMs + lengthMs });
          }
          assert(
            leases.every(({ lengthMs, untilMs }) => nowMs >= untilMs || recordedMs >= lengthMs),
          );
        }
      }),
      { numRuns: 2_000 },
    );
  });
});

describe("the least extension", () => {
  it("is three leases, or four with slow hops", () => {
    const extendedMs = (hasSlowHops) => new ExtensionDemand(2_500, hasSlowHops).extendedMs;
    assertEquals([extendedMs(false), extendedMs(true)], [7_500, 10_000]);
  });
});
