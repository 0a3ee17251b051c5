// @ts-nocheck: test code
import { assert, assertEquals, assertStrictEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Log } from "../_harness.ts";
import { policyNamed } from "../state.ts";
import { committedVersion, MAX_POLICIES, policyVersionOf, whyKept } from "./policies.ts";

const KINDS = {
  stores: {
    command: (maxBytes) => ({ type: "configureStore", evict: false, ...maxBytes && { maxBytes } }),
    limitOf: (record) => record?.maxBytes,
  },
  queues: {
    command: (maxBytes) => ({ type: "configureQueue", policy: maxBytes ? { maxBytes } : {} }),
    limitOf: (record) => record?.policy.maxBytes,
  },
};

/** A cluster at a level, with shortcuts for the policy of "x". A limit of 0 is the default policy. */
function clusterOf(kind, level = 8) {
  const log = new Log().bootstrap(1);
  log.join("a~1", { protocols: [1, 8], persists: true });
  log.do({ type: "upgrade", level });
  const { command, limitOf } = KINDS[kind];
  const record = () => policyNamed(log.state, kind, "x");
  const step = (step, more) =>
    log.do({ type: "reclaimPolicies", kind, step, names: ["x"], ...more });
  const drop = (surveyedVersion = log.state.version) =>
    step("drop", { surveyedVersion, cluster: log.state.cluster });
  return {
    log,
    record,
    step,
    drop,
    limit: () => limitOf(record()),
    reclaim: () => [step("mark"), drop()],
    declare: (limit, declaredVersion, more) =>
      log.do({ ...command(limit), name: "x", declaredVersion, ...more }).number,
  };
}

for (const kind of Object.keys(KINDS)) {
  describe(`the policies of ${kind}`, () => {
    it("are dropped only if marked since before the survey", () => {
      const { log, record, step, drop, declare } = clusterOf(kind);
      declare(1, 0);
      declare(1, 0, { name: "other" });
      const all = log.state[kind];
      declare(1, 0);
      drop();
      step("keep");
      assertStrictEquals(log.state[kind], all);
      const first = step("mark").number;
      step("keep");
      assertEquals(log.state[kind], all);
      const second = step("mark").number;
      for (const again of ["mark", "force"]) step(again, { surveyedVersion: second });
      drop(first);
      step("drop", { cluster: log.state.cluster });
      assertEquals(record().markedVersion, second);
      assertEquals(step("drop", { surveyedVersion: second, cluster: "earlier" }).done, false);
      assert(drop(second).done);
      assertEquals(log.state[kind], all.slice(1));
    });

    it("are not dropped during a restore, or after a declaration", () => {
      const { log, record, step, drop, declare } = clusterOf(kind);
      const version = declare(1, 0);
      step("mark");
      declare(1, 0);
      drop();
      assertEquals([record().declaredVersion, record().markedVersion], [version, undefined]);
      log.do({ type: "restore", id: "r", phase: "begin" });
      assert(step("mark").done);
      assertEquals([drop().done, record().name], [false, "x"]);
    });

    it("return to the latest declaration, whichever is restored first", () => {
      for (const newLimit of [2, 0]) {
        const { record, limit, reclaim, declare } = clusterOf(kind);
        const older = [1, declare(1, 0)], newer = [newLimit, declare(newLimit, 0)];
        for (const order of [[older, newer], [newer, older]]) {
          reclaim();
          assertEquals(record(), undefined);
          for (const one of order) declare(...one);
          assertEquals([limit() ?? 0, policyVersionOf(record())], newer);
        }
        const restored = record();
        declare(3, newer[1]);
        assertStrictEquals(record(), restored);
      }
    });

    it("get a new version if a restored one is declared again", () => {
      const { record, reclaim, declare } = clusterOf(kind);
      const older = declare(1, 0), newer = declare(2, 0);
      reclaim();
      declare(1, older);
      const newest = declare(1, 0);
      declare(2, newer);
      assertEquals([record().declaredVersion, record().isRestored], [newest, undefined]);
    });

    it("never have a version from the future, and need no record for the default", () => {
      const { record, declare } = clusterOf(kind);
      declare(0, 0);
      assertEquals(record(), undefined);
      assertEquals(declare(1, 2 ** 50), record().declaredVersion);
    });

    it("stay once an earlier release has declared them, until an operator drops them", () => {
      const { record, limit, step, drop, reclaim, declare } = clusterOf(kind);
      const version = declare(1, 0);
      declare(1, undefined);
      declare(2, 0);
      declare(1, version);
      reclaim();
      assertEquals([limit(), whyKept(record())], [2, "earlierRelease"]);
      step("force");
      drop();
      assertEquals(record(), undefined);
      declare(1, undefined);
      assertEquals(declare(0, 0), record().declaredVersion);
    });

    it("ignore versions below level 8", () => {
      const { log, record, limit, step, declare } = clusterOf(kind, 7);
      declare(1, 0);
      const version = declare(2, 1);
      assertEquals([limit(), "declaredVersion" in record(), step("force").done], [2, false, false]);
      assertEquals(committedVersion(log.state, record(), { declaredVersion: 0, version }), 0);
    });

    it("can repeat a refused declaration, and a restoration makes none late", () => {
      const { log, limit, step, reclaim, declare } = clusterOf(kind);
      const version = declare(1, 0);
      for (let i = 1; i < MAX_POLICIES; i++) declare(1, 0, { name: `${i}` });
      const another = { name: "y", order: ["client", 1] };
      assertEquals(declare(1, 0, another), undefined);
      reclaim();
      declare(1, 0, another);
      assertEquals(log.state[kind].at(-1).name, "y");
      step("mark", { names: ["y"] });
      step("drop", {
        names: ["y"],
        surveyedVersion: log.state.version,
        cluster: log.state.cluster,
      });
      declare(1, version, { order: ["member", 2] });
      declare(2, 0, { order: ["member", 1] });
      assertEquals(limit(), 2);
    });
  });
}

describe("a reclaim", () => {
  it("never takes a pause, which keeps the policy's version", () => {
    const { log, record, step, drop, reclaim, declare } = clusterOf("queues");
    const pause = (paused) => log.do({ type: "configureQueue", name: "x", paused });
    pause(true);
    assertEquals(policyVersionOf(record()), 0);
    const version = declare(1, 0);
    pause(false);
    step("mark");
    pause(true);
    step("force");
    drop();
    assertEquals([whyKept(record()), record().declaredVersion], ["paused", version]);
    pause(false);
    reclaim();
    assertEquals(record(), undefined);
  });

  it("keeps persist, which leaves room for the limits that were reclaimed before", () => {
    for (const persist of [true, false]) {
      const { record, limit, reclaim, declare } = clusterOf("stores");
      const version = declare(1, 0);
      reclaim();
      declare(0, 0, { keepsLimits: true, persist });
      reclaim();
      assertEquals(whyKept(record()), "persist");
      declare(1, version);
      declare(0, 0, { keepsLimits: true, persist: !persist });
      assertEquals([limit(), record().persist, record().declaredVersion], [1, !persist, version]);
    }
  });

  it("tells the database when a cache is gone", () => {
    for (const evict of [true, false]) {
      const { log, step, drop, declare } = clusterOf("stores");
      assert(log.do({ type: "persist" }).done);
      declare(1, 0, { evict });
      const { persistence } = log.state;
      step("mark");
      assertEquals(log.state.persistence, persistence);
      const { number } = drop();
      assertEquals(log.state.persistence, evict ? number : persistence);
    }
  });
});

it("any option of an earlier release satisfies all declarations", () => {
  for (const option of [{ evict: true }, { maxBytes: 1 }, { persist: false }]) {
    assertEquals(policyVersionOf({ name: "x", evict: false, ...option }), Infinity);
  }
  assertEquals(policyVersionOf({ name: "x", evict: false }), 0);
});

it("committedVersion() never exceeds what a leader will have", () => {
  const record = (declaredVersion) => ({ name: "x", evict: true, declaredVersion });
  for (
    const [found, declaredVersion, isDefault, expected] of [
      [record(5), 0, false, 5],
      [record(12), 0, false, 9],
      [record(undefined), 0, false, 9],
      [undefined, 0, false, 9],
      [undefined, 0, true, 0],
      [record(5), undefined, false, 0],
      [record(7), 3, false, 3],
      [record(9), 50, false, 9],
    ]
  ) {
    const change = { declaredVersion, isDefault, version: 9 };
    assertEquals(committedVersion({ level: 8 }, found, change), expected);
  }
});
