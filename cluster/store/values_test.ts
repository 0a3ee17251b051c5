// @ts-nocheck: test code
import { assert, assertEquals, assertThrows } from "@std/assert";
import * as fc from "fast-check";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { runInNewContext } from "node:vm";
import { packAll } from "../member/relay/protocol.ts";
import { objects } from "../services/objects/mod.ts";
import { assertRefused, clusterOf } from "./_harness.ts";
import { MAX_DEPTH } from "./value_forms.ts";
import { decodeShared, decodeValue, encodeBasicValue, encodeValue, NO_VALUE } from "./values.ts";

const RICH = { at: new Date(5), map: new Map([[1n, new Set([Buffer.from("hi")])]]) };

/** Changes every part that can be changed. */
function damage(part) {
  if (typeof part !== "object" || part === null) return;
  if (part instanceof Date) part.setTime(part.getTime() ^ 1);
  else if (part instanceof Uint8Array) part.fill(7);
  else if (part instanceof Map || part instanceof Set) {
    part.forEach((item, key) => [item, key].forEach(damage));
    part.clear();
  } else {
    assert(Object.isFrozen(part));
    Object.values(part).forEach(damage);
  }
}

describe("values", () => {
  it("share only their frozen parts between readers", () => {
    const read = decodeShared(encodeValue({ rich: RICH, rows: [{ id: 1 }] }));
    const [first, second] = [read(), read()];
    assert(first.rows === second.rows);
    damage(first);
    assertEquals(second, { rich: RICH, rows: [{ id: 1 }] });
    assert(Buffer.isBuffer([...second.rich.map.get(1n)][0]));
    assertEquals(decodeShared(NO_VALUE)(), undefined);
  });

  it("name the place of a part that they refuse", () => {
    const value = { a: [0, { b: [1] }, new Map([["k", { c: NaN }]])] };
    assertThrows(() => encodeValue(value), TypeError, "the value.a[2][0][1].c is NaN");
  });

  it("come back as they were, also when they look like tags or are of another realm", async () => {
    const { value } = fc.letrec((tie) => ({
      value: fc.oneof(
        { maxDepth: 3 },
        fc.oneof(
          fc.string(),
          fc.integer(),
          fc.bigInt(),
          fc.date({ noInvalidDate: true }),
          fc.uint8Array(),
          fc.constant(null),
        ),
        fc.array(tie("value"), { maxLength: 3 }).chain((list) =>
          fc.constantFrom(list, new Set(list), new Map(list.entries()))
        ),
        fc.dictionary(fc.constantFrom("$bytes", "Date", "Map", "__proto__"), tie("value"), {
          noNullPrototype: true,
        }),
      ),
    }));
    await fc.assert(
      fc.property(value, (sent) => {
        const text = encodeValue(sent), read = decodeShared(text);
        assertEquals([decodeValue(text), read()], [sent, sent]);
        damage(read());
        assertEquals(read(), sent);
      }),
      { seed: 1, numRuns: 300 },
    );
    assertEquals(decodeValue(encodeValue(runInNewContext("({ a: [new Date(5)] })"))), {
      a: [new Date(5)],
    });
  });

  it("that are bytes come back in memory of their own", () => {
    for (const length of [0, 1, 2, 3, 10_000]) {
      const sent = Uint8Array.from({ length }, (_, i) => 251 * i);
      const bytes = decodeValue(encodeBasicValue(sent));
      assertEquals([bytes.constructor, new Uint8Array(bytes.buffer)], [Uint8Array, sent]);
    }
  });

  it("are refused for their size before the rest is encoded", () => {
    for (const large of ["x".repeat(200), new Uint8Array(200)]) {
      assertThrows(() => encodeValue([large, Symbol()], 100), Error, "at most 100");
    }
  });

  it("are read only up to the limit, whatever makes them long", () => {
    for (
      const [name, item] of [
        ["at", new Date(2e12)],
        ["n".repeat(500), 1],
        ["n", 10n ** 99n],
        ["n", Math.PI],
      ]
    ) {
      let reads = 0;
      const row = Object.defineProperty({}, name, { enumerable: true, get: () => (reads++, item) });
      const fitting = 100_000 / encodeValue(row).length;
      const error = assertThrows(() => encodeValue(Array(20_000).fill(row), 100_000));
      assertEquals(error.reason, "tooLarge");
      assert(reads < 2.5 * fitting, `${reads} reads, where ${fitting} rows fit`);
    }
  });

  it("fit a limit of exactly their length, and are written as JSON writes them", async () => {
    await fc.assert(
      fc.property(
        fc.jsonValue({ maxDepth: 3, stringUnit: fc.constantFrom("a", "\0", "\\", "\ud800", "é") }),
        (json) => {
          const text = JSON.stringify(json);
          const tagged = `[${text},null,{"$bytes":{"Date":"5"}}]`;
          for (
            const [value, expected] of [
              [json, text],
              [Object.assign([json], { 2: new Date(5) }), tagged],
            ]
          ) {
            assertEquals(encodeValue(value, expected.length), expected);
            assertThrows(() => encodeValue(value, expected.length - 1), Error, "at most");
          }
        },
      ),
      { seed: 1 },
    );
  });

  it("are measured before most of a large one is written, and never overestimated", () => {
    let written = 0;
    const at = Object.assign(new Date(5), { valueOf: () => (written++, 5) });
    assertThrows(() => encodeValue(Array(200_000).fill({ at }), 2e6), Error, "at most");
    assert(written < 10_000, `${written} rows`);
    for (const item of [{ a: "", b: undefined, c: [0] }, at, 0n, RICH]) {
      const rows = Array(10_000).fill(item);
      const length = 1 + rows.length * (encodeValue(item).length + 1);
      assertEquals(encodeValue(rows, length).length, length);
    }
  });

  it("may repeat a part, but not contain themselves", () => {
    const repeated = Array(500).fill(RICH);
    assertEquals(decodeValue(encodeValue(repeated)), repeated);
    repeated.push(repeated);
    assertThrows(() => encodeValue(repeated, 100_000), TypeError, "itself");
  });

  it("share one limit as the arguments of a call", async () => {
    const { members: [a] } = await clusterOf("a");
    const args = [...Array(4).fill("x".repeat(9e6)), Symbol("not reached")];
    await assertRefused(objects(a, "kind", () => ({ run() {} })).get("k").run(...args), "tooLarge");
    assertEquals(assertThrows(() => packAll(args)).reason, "tooLarge");
  });

  it("have the same types in stores, settings and objects", async () => {
    const { members: [a, b] } = await clusterOf("ab");
    const remotes = [a, b].map((member) =>
      objects(
        member,
        "echo",
        ({ storage }) => ({ echo: (value) => (storage.set("v", value), storage.get("v")) }),
      )
    );
    await a.store("s").set("k", RICH);
    await a.setting("s").set(RICH);
    assertEquals([await b.store("s").get("k"), a.setting("s").value], [RICH, RICH]);
    for (const remote of remotes) assertEquals(await remote.get("k").echo(RICH), RICH);
  });
});

describe("the edges of the encoding", () => {
  it("escapes $bytes only where it is written", () => {
    const hidden = Object.defineProperty({ at: 1n }, "$bytes", { value: "AA==" });
    for (const value of [{ at: 1n, $bytes: undefined }, hidden]) {
      assertEquals(encodeValue(value), encodeValue({ at: 1n }));
    }
  });

  it("names a cycle that follows a long text", () => {
    const value = { text: "x".repeat(200_000), cycle: {} };
    value.cycle.self = value.cycle;
    assertThrows(() => encodeValue(value), TypeError, "contain itself");
  });

  it("counts a set as the two levels that its JSON has", () => {
    const nested = (count) => count === 0 ? 1 : new Set([nested(count - 1)]);
    // Bun takes exponential time to compare nested sets.
    let part = decodeValue(encodeValue(nested(MAX_DEPTH / 2))), count = 0;
    for (; part instanceof Set && part.size === 1; count++) [part] = part;
    assertEquals([count, part], [MAX_DEPTH / 2, 1]);
    assertThrows(() => encodeValue(nested(MAX_DEPTH / 2 + 1)), TypeError, "levels deep");
  });

  it("refuses an object that only inherits from arrays", () => {
    assertThrows(() => encodeValue(Object.create(Array.prototype)), TypeError, "JSON data");
  });
});
