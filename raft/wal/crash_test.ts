// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assert, assertEquals } from "@std/assert";
import { keepAll, type SimDisk } from "../../sim/disk/disk.ts";
import { chance } from "../../sim/draw.ts";
import { LogOnDisk } from "../../sim/disk/log_on_disk.ts";
import { Streams } from "../../kit/pure/prng.ts";
import { CrashHarness, runCrashSeed, smallLog } from "./_harness_log.ts";

/** Recovers a crashed disk and verifies the log. */
function checked(harness: CrashHarness, disk: SimDisk): void {
  const found = { expected: true, snapshots: harness.model.snapshots };
  const log = new LogOnDisk(disk, smallLog, found);
  harness.check(log.recovery.opened);
}

describe("the log after a crash", () => {
  it("has every acknowledged write and no torn one, for random crashes", () => {
    const all = { crashes: 0, torn: 0, poisoned: 0, segments: 0 };
    for (let seed = 1; seed <= 200; seed++) {
      const { crashes, torn, poisoned, segments } = runCrashSeed(seed);
      all.crashes += crashes;
      all.torn += torn;
      all.poisoned += poisoned;
      all.segments = Math.max(all.segments, segments);
    }
    assert(
      all.crashes > 400 && all.torn > 10 && all.poisoned > 20 && all.segments > 3,
      JSON.stringify(all),
    );
  });

  it("is intact after a crash at every byte of every write", () => {
    const random = new Streams(7).named("log");
    const harness = new CrashHarness(random);
    let cases = 0;
    for (let acts = 0; acts < 90; acts++) {
      if (chance(random, 0.4)) harness.append();
      const [lane] = harness.log.lanes;
      const step = lane && harness.log.pending(lane);
      if (step?.type === "write" || step?.type === "create") {
        const bytes = step.type === "write" ? step.bytes.length : step.sizeBytes;
        for (let upTo = 0; upTo <= bytes; upTo += step.type === "write" ? 1 : 256) {
          const disk = harness.forkedDisk();
          disk.perform(step, upTo);
          disk.crash(keepAll);
          checked(harness, disk);
          cases++;
        }
      }
      harness.turn();
    }
    assert(cases > 3000);
  });

  it("is intact after a crash between any two steps, whichever sector is lost", () => {
    const random = new Streams(11).named("log");
    const harness = new CrashHarness(random);
    let cases = 0;
    for (let acts = 0; acts < 300; acts++) {
      if (chance(random, 0.4)) harness.append();
      let sectors = 0;
      const count = harness.forkedDisk();
      count.crash({
        sector: () => {
          sectors++;
          return { version: 0 };
        },
        name: () => true,
      });
      checked(harness, count);
      for (const name of [() => true, () => false]) {
        for (let one = 0; one < sectors; one++) {
          let [i, j] = [0, 0];
          // One sector is lost; then one sector alone survives.
          const without = harness.forkedDisk();
          without.crash({
            sector: (_file, _offset, versions) => ({ version: i++ === one ? 0 : versions }),
            name,
          });
          checked(harness, without);
          const alone = harness.forkedDisk();
          alone.crash({
            sector: (_file, _offset, versions) => ({ version: j++ === one ? versions : 0 }),
            name,
          });
          checked(harness, alone);
          cases += 2;
        }
      }
      harness.turn();
    }
    assert(cases > 500, `${cases}`);
    assertEquals(harness.acknowledged > 10, true);
  });
});
