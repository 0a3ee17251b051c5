// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { Log } from "../../core/_harness.ts";
import { MIN_PROTOCOL } from "../../core/levels.ts";
import {
  compareHistory,
  type Document,
  firstDocument,
  givesWay,
  type TermStart,
  withState,
} from "./history.ts";

const NOW_MS = Date.UTC(2030, 0, 1);
const usual = { partitions: 1, hash: "xxh64", wallMs: NOW_MS, draw: 0 };
const begin = (what: Partial<TermStart>) =>
  firstDocument({ stored: undefined, lost: undefined, ...usual, ...what });
const changed = ({ state, ...rest }: Document): Document => ({
  ...rest,
  state: { ...state, version: state.version + 1 },
});

describe("the history of a cluster in etcd", () => {
  it("detects exactly what a restore has lost, with any clocks and controllers", async () => {
    // A command, or a new controller with a wrong clock.
    const steps = fc.array(fc.option(fc.integer({ min: -5_000, max: 5_000 }), { freq: 2 }));
    await fc.assert(
      fc.property(steps, steps, fc.nat(), (before, after, cut) => {
        let draws = 0;
        const step = (stored: Document, skewMs: number | null) =>
          skewMs === null
            ? changed(stored)
            : begin({ stored, wallMs: NOW_MS + skewMs, draw: Math.abs(Math.sin(++draws ** 2)) });
        const all = [begin({})];
        for (const one of before) all.push(step(all.at(-1)!, one));
        const backup = cut % all.length;
        const stored = [0, ...after].reduce(step, all[backup]!);
        for (const [at, { state }] of all.entries()) {
          assertEquals(compareHistory(state, stored), at <= backup ? "follows" : "lost");
        }
        const repaired = begin({ stored, lost: all.at(-1)!.state, wallMs: NOW_MS - 60_000 });
        for (const { state } of [...all, stored]) {
          assertEquals(compareHistory(state, repaired), "follows");
          assert(repaired.state.baseVersion > state.version && repaired.state.rebootstrapped);
        }
      }),
      { seed: 1, numRuns: 200 },
    );
  });

  it("detects a lost version that a later command has skipped", () => {
    const first = begin({});
    const after = (count) => ({ ...first.state, version: first.state.version + count });
    const next = withState(first, after(1));
    assertEquals(next.gaps, first.gaps);
    assertEquals(
      [1, 2, 8, 9].map((count) => compareHistory(after(count), withState(next, after(9)))),
      ["follows", "lost", "lost", "follows"],
    );
  });

  it("prefers the members' state to a recent continuation of one that missed their deploy", () => {
    const backup = begin({});
    const { version, cluster } = backup.state;
    const live = (id, number) => ({ id, session: { number, processId: id } });
    const lost = { ...backup.state, version: version + 5, members: [live("running", version + 1)] };
    const fork = begin({ stored: backup, wallMs: NOW_MS + 100_000 });
    const [old, fresh] = [live("old", version), live("new", fork.state.version + 1)];
    const prefersLost = (members, afterMs = 60_000, more = {}) =>
      begin({
        stored: { ...fork, state: { ...fork.state, members: [fresh, ...members], ...more } },
        lost,
        wallMs: NOW_MS + 100_000 + afterMs,
      }).state.members[0].id === "running";
    assert(prefersLost([old]) && prefersLost([{ id: "old" }]));
    assert(!prefersLost([{ id: "joining", isNew: true }]), "it has evicted the old members");
    assert(!prefersLost([old, ...lost.members]), "it knows a running member");
    assert(!prefersLost([old], 61_000), "it has run for a minute");
    assert(!prefersLost([old], 0, { cluster: cluster.replace(".1", ".2") }), "it was written back");
  });

  it("keeps the higher protocol level of two histories", () => {
    const backup = begin({});
    const lost = { ...changed(backup).state, level: MIN_PROTOCOL + 1 };
    assertEquals(begin({ stored: begin({ stored: backup }), lost }).state.level, lost.level);
  });

  it("migrates an old state in its first write, whether the service or a member has kept it", () => {
    const log = new Log().bootstrap();
    log.join("a~1");
    log.join("b~1", { protocols: [1, MIN_PROTOCOL + 1] });
    for (const start of [{ stored: { state: log.state, gaps: [] } }, { lost: log.state }]) {
      const { state: { level, members } } = begin(start);
      assertEquals(level, MIN_PROTOCOL);
      assertEquals(members.map(({ protocols }) => protocols[1]), [level, level + 1]);
    }
    assertEquals(begin({}).state.level, MIN_PROTOCOL);
  });

  it("lets only a younger cluster give way, and only in its first minute", () => {
    const [old, young] = [begin({}), begin({ wallMs: NOW_MS + 5_000 })];
    const [a, b] = [old.state.cluster, young.state.cluster];
    assertEquals(compareHistory(old.state, young), "foreign");
    assertEquals(
      [
        givesWay(b, a, NOW_MS + 9_000),
        givesWay(a, b, NOW_MS + 9_000),
        givesWay(b, a, NOW_MS + 70_000),
      ],
      [true, false, false],
    );
    const repaired = begin({ stored: young, lost: old.state });
    assertEquals([old, young].map(({ state }) => compareHistory(state, repaired)), [
      "follows",
      "follows",
    ]);
  });
});
