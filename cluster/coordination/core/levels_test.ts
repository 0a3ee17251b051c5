// @ts-nocheck: test code
import { assert, assertEquals, assertStrictEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Log, profile } from "./_harness.ts";
import { outdated, tooLarge } from "./commands.ts";
import { isProtocolRange } from "./levels.ts";

const upgrade = { type: "upgrade", level: 2 } as const;

function upgraded() {
  const log = new Log().bootstrap();
  log.join("a~1", { protocols: [1, 2] });
  assert(log.do(upgrade).done);
  return log;
}

describe("reduce() with protocol levels", () => {
  it("applies only the first of an upgrade and an old member's join", () => {
    const log = new Log().bootstrap();
    log.join("old~1");
    assertEquals(log.do(upgrade), outdated);
    assertEquals(log.do({ type: "configureStore", name: "s", evict: true }), outdated);
    assertEquals(
      upgraded().do({ type: "join", member: "old~1", profile: profile("old:1") }),
      outdated,
    );
  });

  it("skips stale tokens, and reports each command of a batch", () => {
    const log = upgraded();
    const changes = log.state.partitions.map(({ version: expectedVersion }, partition) => ({
      partition,
      expectedVersion,
      inSync: ["a~1"],
      lead: "a~1",
    }));
    log.do({ type: "assign", changes, atMs: 0 });
    const token = log.state.version;
    const outcome = log.do({
      type: "batch",
      commands: [
        { type: "storeMany", epochs: [[3, 1]] },
        { type: "storeMany", epochs: [[0, token], [1, 1], [99, token], [2, token]] },
      ],
    });
    assertEquals(outcome.done && outcome.applied, [false, true]);
    assertEquals(
      log.state.partitions.flatMap(({ storeGeneration }, id) => storeGeneration ? id : []),
      [0, 2],
    );
  });

  it("keeps up to 1,024 store policies, in the same array while unchanged", () => {
    const log = upgraded();
    const configure = (name: string, evict: boolean, more = {}) =>
      log.do({ type: "configureStore", name, evict, ...more });
    for (let i = 0; i < 1_024; i++) assert(configure(`${i}`, true).done);
    const { stores } = log.state;
    assert(configure("0", true).done && configure("absent", false).done);
    assertEquals(configure("extra", true), tooLarge);
    assertStrictEquals(log.state.stores, stores);
    configure("0", false);
    configure("extra", false, { maxBytes: 5 });
    assertEquals(log.state.stores!.at(-1), { name: "extra", evict: false, maxBytes: 5 });
  });
});

describe("isProtocolRange()", () => {
  it("accepts only ordered pairs of positive integers", () => {
    const parts = [-1, 0, 1, 1.5, 3, NaN, 2 ** 53, "1", null, [1], {}];
    const values = parts.flatMap((a) => [a, ...parts.flatMap((b) => [[a, b], [a, b, b]])]);
    assertEquals<unknown>(values.filter(isProtocolRange), [[1, 1], [1, 3], [3, 3]]);
  });
});
