// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { FailoverBound, LeaseExtensions } from "./lease_extensions.ts";

const SHORT = { configuredMs: 1_000, wantedMs: 1_000 };
const LONG = { configuredMs: 1_000, wantedMs: 3_000 };
const LONGER = { configuredMs: 1_000, wantedMs: 5_000 };
const recordOf = (leaseMs) => ({ name: "a", leaseMs, session: { number: 7 } });
const update = (leaseMs) => ({ type: "update", name: "a", profile: { leaseMs } });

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

  it("never has a record that is shorter than a valid lease, however late commands commit", async () => {
    const step = fc.tuple(
      fc.constantFrom("short", "long", "longer", "commit", "commit", "lose", "elect"),
      fc.constantFrom(0, 300, 3_000),
    );
    await fc.assert(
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

describe("FailoverBound", () => {
  it("follows the longest live lease, until a failover after its end", () => {
    const bound = new FailoverBound();
    const at = (nowMs, ...members) => bound.update({ members }, 1_000, nowMs);
    assertEquals(at(0, recordOf(500), recordOf(undefined), { leaseMs: 9_000 }), 2_000);
    assertEquals(at(1_000, recordOf(5_000), recordOf(3_000)), 10_000);
    assertEquals(at(9_000, recordOf(3_000)), 10_000);
    assertEquals([at(11_000), at(11_001), at(15_001)], [10_000, 6_000, 2_000]);
  });
});
