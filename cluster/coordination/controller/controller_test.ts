// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Log, profile } from "../core/_harness.ts";
import { Controller } from "./controller.ts";

/** A controller in term 5 whose leadership checks fail. */
function deposed() {
  const log = new Log().bootstrap();
  const number = log.join("a~1", {}, "process");
  const verifications = { count: 0 };
  const controller = new Controller({
    log: {
      propose: () => new Promise(() => {}),
      verifyLeader: () => (verifications.count++, Promise.resolve(false)),
      maxVerifications: 1,
      formsQuorumWith: (member, term) => member === "a~1" && term === 5,
      leaderAddr: () => undefined,
      idle() {},
    },
    state: () => log.state,
    clock: { now: () => 0, setTimer: () => () => {} },
    wallMs: () => 0,
    logger: { warn() {} },
    leaseMs: 1_000,
    evictAfterMs: 60_000,
    cohort: { isComplete: () => true },
    queryReplicas: () => new Promise(() => {}),
  });
  const renew = (more) =>
    controller.handle({
      type: "renew",
      cluster: log.state.cluster,
      member: "a~1",
      processId: "process",
      profile: profile("a:1"),
      urgent: true,
      ...more,
    }).then((response) => response.number === number ? "renewed" : response.type);
  return { controller, renew, verifications };
}

describe("Controller", () => {
  it("renews without a leadership check only for a member with which it forms a quorum", async () => {
    const { controller, renew } = deposed();
    controller.begin();
    assertEquals(
      await Promise.all([renew({ term: 5 }), renew({ term: 6 }), renew({}), renew({ term: "5" })]),
      ["renewed", "notController", "notController", "refused"],
    );
  });

  it("accepts a memory report, and refuses one with a malformed part", async () => {
    const { controller, renew } = deposed();
    controller.begin();
    const valid = {
      budgetBytes: 65_536,
      quotas: [["store s", 10]],
      sizes: [[0, 5, 1], [9_999, 5]],
    };
    const report = (part) => renew({ term: 5, memory: { ...valid, ...part } });
    assertEquals(await report({}), "renewed");
    assertEquals(await report({ quotas: Array(5).fill(valid.quotas[0]) }), "refused");
    const noNumbers = fc.jsonValue().filter((value) => typeof value !== "number");
    await fc.assert(
      fc.property(noNumbers, async (bad) => {
        const parts = [{ budgetBytes: bad }, { quotas: [["s", bad]] }, { sizes: [[0, 1, bad]] }];
        for (const part of parts) assertEquals(await report(part), "refused");
      }),
      { seed: 1 },
    );
  });

  it("needs no leadership check for the held renewals that preceded the term's commit", async () => {
    const { controller, renew } = deposed();
    controller.elected();
    const earlier = renew();
    const { held } = controller;
    const later = renew();
    controller.begin(held);
    assertEquals(await Promise.all([earlier, later, renew()]), [
      "renewed",
      "notController",
      "notController",
    ]);
  });

  it("lets a renewal wait for the next tick, unless its lease is shorter than the controller's", async () => {
    const checks = [];
    for (const leaseMs of [999, 1_000, 1_400]) {
      const { controller, renew, verifications } = deposed();
      controller.begin();
      void renew({ urgent: undefined, profile: { ...profile("a:1"), leaseMs } });
      await setImmediate();
      checks.push(verifications.count);
    }
    assertEquals(checks, [1, 0, 0]);
  });

  it("holds renewals from an election until the term begins or is lost", async () => {
    const expected = { begin: "renewed", end: "notController", close: "notController" };
    for (const [event, response] of Object.entries(expected)) {
      const { controller, renew } = deposed();
      assertEquals(await renew({ term: 5 }), "notController");
      controller.elected();
      const held = renew({ term: 5 });
      controller[event]();
      assertEquals(await held, response);
    }
  });
});
