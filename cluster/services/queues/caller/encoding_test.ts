// @ts-nocheck: test code
import { assert, assertEquals, assertThrows } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { isQueuePolicy } from "../../../coordination/core/reducer/queues.ts";
import { decodeMutable } from "../../../store/values.ts";
import { policyOf } from "./arguments.ts";
import { MAX_DETAILS_LENGTH } from "../core/commands.ts";
import { encodeData } from "./data.ts";
import { encodeFailure, failureOf, thrownOf } from "./failures.ts";

const anything = fc.anything({
  withDate: true,
  withMap: true,
  withSet: true,
  withBigInt: true,
  withSparseArray: true,
  withNullPrototype: true,
  withBoxedValues: true,
  withTypedArray: true,
});
const RUNS = { seed: 46, numRuns: 300 };

describe("the data of a task", () => {
  it("takes its JSON form if that keeps its content, and is refused otherwise", () => {
    class Mail {
      to = new URL("mailto:ada@example.com");
      $bytes = "no tag";
      send = () => {};
    }
    for (
      const value of [
        new Mail(),
        [Object("a")],
        { id: { toJSON: () => new Mail() } },
        { toJSON: () => null },
      ]
    ) {
      assertEquals(decodeMutable(encodeData(value)), JSON.parse(JSON.stringify(value)));
    }
    const lost = [
      NaN,
      Promise.resolve(1),
      new ArrayBuffer(1),
      // On Bun it has a toJSON(), which keeps its content.
      ..."toJSON" in Headers.prototype ? [] : [new Headers()],
      [undefined],
      () => {},
    ];
    for (const value of lost) assertThrows(() => encodeData({ value }), TypeError, "value.value");
    assertEquals(
      decodeMutable(encodeData(
        new class {
          at = new Date(5);
        }(),
      )),
      { at: new Date(5) },
    );
    assertThrows(
      () =>
        encodeData(
          new class {
            a = this;
            b = this;
          }(),
        ),
      TypeError,
      "itself",
    );
  });
});

describe("the failure of a task", () => {
  const kept = (thrown) => failureOf(...encodeFailure(thrown));

  it("keeps the stack, causes, inner errors and plain fields", () => {
    const inner = Object.assign(new Error("refused"), {
      code: "ECONNREFUSED",
      socket: new class {}(),
    });
    const error = new TypeError("fetch failed", { cause: new AggregateError([inner]) });
    const { stack, cause: { errors: [{ code, socket }] } } = kept(error);
    assertEquals([stack, code, socket], [error.stack, "ECONNREFUSED", undefined]);
    const thrown = thrownOf(...encodeFailure(error));
    assert(thrown instanceof TypeError && thrown.cause.errors[0] instanceof Error);
  });

  it("describes values that are no errors, and those of earlier releases", () => {
    const summaries = [{ status: 429, message: "quota" }, { status: 429 }, "no", null].map((
      thrown,
    ) => encodeFailure(thrown)[0]);
    assertEquals(summaries, ["Error: quota", 'Error: {"status":429}', "no", "null"]);
    assertEquals(failureOf("RangeError: a: b"), { name: "RangeError", message: "a: b" });
    assertEquals(kept(new Proxy({}, { get: () => assert(false) })).name, "Error");
  });

  it("is bounded", () => {
    const error = new Error("\0".repeat(100_000));
    error.cause = error;
    assert(encodeFailure(error)[1].length <= MAX_DETAILS_LENGTH);
  });

  it("is readable, whatever was thrown or stored", async () => {
    await fc.assert(
      fc.property(anything, fc.json(), (thrown, details) => {
        for (
          const { name, message } of [kept(thrown), failureOf("", details), thrownOf("", details)]
        ) {
          assertEquals([typeof name, typeof message], ["string", "string"]);
        }
      }),
      RUNS,
    );
  });
});

describe("the policy of a queue", () => {
  it("is valid for the controller if its options were accepted", async () => {
    const number = fc.constantFrom(undefined, 1, 2, 7, 0, 0.5, 1e300, Infinity, null, "1");
    const options = fc.oneof(
      fc.dictionary(fc.constantFrom("keepResultMs", "keepFailedMs", "maxBytes"), number),
      fc.record({
        perKey: fc.record(
          { concurrency: number, rate: fc.record({ limit: number, windowMs: number }) },
          { requiredKeys: [] },
        ),
      }),
    );
    await fc.assert(
      fc.property(options, (options) => {
        try {
          assert(isQueuePolicy(policyOf(options) ?? {}));
        } catch (error) {
          assert(error.message.startsWith("Cannot use a queue"), error);
        }
      }),
      RUNS,
    );
    for (
      const policy of [
        null,
        { rate: null },
        { rate: { limit: 1 } },
        { concurrency: 0 },
        { keepFailedMs: -1 },
      ]
    ) assert(!isQueuePolicy(policy));
  });
});
