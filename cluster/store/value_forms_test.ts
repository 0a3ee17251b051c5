// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { runInNewContext } from "node:vm";
import { encodeData } from "../services/queues/caller/data.ts";
import { channel, during, queue } from "../../tests/support/callers.ts";
import { clusterOf, MIB } from "./_harness.ts";
import { deepStoredFormOf } from "./value_forms.ts";
import { decodeValue, encodeStored, encodeValue } from "./values.ts";

const encode = (value) => encodeStored(value, MIB);

class Decimal {
  #text;
  constructor(text) {
    this.#text = text;
  }
  toJSON() {
    return this.#text;
  }
}

class Row {
  save = () => {};
  constructor(fields) {
    Object.assign(this, fields);
  }
}

class Price {
  #cents = 450;
  format = () => "4.50";
  get cents() {
    return this.#cents;
  }
}

class Id {
  #text = "a";
  toString() {
    return this.#text;
  }
}

const row = (more) => new Row({ at: new Date(5), price: new Decimal("19.90"), ...more });
const STORED = { at: new Date(5), price: "19.90" };

describe("class instances in values", () => {
  it("are encoded as queues encode them, and converted alike without encoding", async () => {
    const { value } = fc.letrec((tie) => ({
      value: fc.oneof(
        { maxDepth: 4 },
        fc.oneof(fc.string(), fc.integer(), fc.bigInt(), fc.uint8Array(), fc.constant(null)),
        fc.constantFrom(new Date(5), new URL("http://localhost/"), Object(1), Object("a")),
        fc.array(tie("value"), { maxLength: 3 }).chain((list) =>
          fc.constantFrom(list, new Set(list), new Map(list.entries()))
        ),
        fc.dictionary(fc.constantFrom("$bytes", "then", "a"), tie("value")).chain((fields) =>
          fc.constantFrom(fields, row(fields), new Decimal(fields), {
            toJSON: () => row(fields),
          })
        ),
      ),
    }));
    await fc.assert(fc.property(value, (sent) => {
      const form = deepStoredFormOf(sent);
      assertEquals(encode(sent), encodeData(sent));
      assertEquals(encodeValue(form), encode(sent));
      assert(deepStoredFormOf(form) === form, "plain data is not copied");
    }));
    const foreign = runInNewContext("new class { a = [new class { b = 1 }] }");
    assertEquals(decodeValue(encode(foreign)), { a: [{ b: 1 }] });
  });

  it("are refused where their content would be lost", () => {
    const query = Object.assign(new Decimal("SELECT 1"), { then() {} });
    const parts = [
      [Promise.resolve(), "a Promise"],
      [query, "a Decimal"],
      [new Decimal(new Row({ then() {} })), "a Row"],
      [new Price(), "a Price. Give its class a toJSON()"],
      [new class Discount extends Price {}(), "a Discount"],
      [new Decimal(new Id()), "a Id"],
      [new Row({}), "a Row"],
      [runInNewContext("new class Money { #cents = 1; format() {} }"), "a Money"],
      [NaN, "NaN"],
      [new Decimal(Infinity), "Infinity"],
      [new Error("x"), "a Error"],
      [new Response(), "a "],
      [new Float32Array(1), "a Float32Array"],
      [new ArrayBuffer(1), "a ArrayBuffer"],
    ];
    for (const [part, name] of parts) {
      assertThrows(() => encode(part), TypeError, `the value is ${name}`);
      assertThrows(() => encode([row({ part })]), TypeError, `the value[0].part is ${name}`);
    }
    for (const value of [() => {}, { save() {} }, [undefined], new Decimal(undefined)]) {
      assertThrows(() => encode(value), TypeError, "must be JSON data");
    }
  });

  it("are accepted with data of their own, or a toJSON()", () => {
    const values = [
      Object.assign(new Price(), { currency: "EUR" }),
      Object.assign(new Price(), { toJSON: () => 450 }),
    ];
    assertEquals(decodeValue(encode(values)), [{ currency: "EUR" }, 450]);
  });

  it("with only private content are refused by channels and queues, and as a task's result", async () => {
    const { members: [a] } = await clusterOf("a");
    await assertRejects(() => channel(a, "c").publish(new Price()), TypeError, "toJSON()");
    const tasks = queue(a, "q", { keepResultMs: 60_000 });
    await assertRejects(() => tasks.add([row(), new Price()]), TypeError, "toJSON()");
    const received = [];
    tasks.work(({ data }) => (received.push(data), new Id()));
    const id = await tasks.add(row());
    const { reason } = await assertRejects(() => tasks.result(id), Error, "toJSON()");
    assertEquals([reason, (await tasks.get(id)).state], ["resultNotStored", "done"]);
    assertEquals(received, [STORED]);
  });

  it("may repeat, but a cycle is named before it reaches the size limit", () => {
    const order = row({ note: "x".repeat(100_000) });
    assertEquals(decodeValue(encode([order, order])).length, 2);
    order.lines = [row({ order })];
    assertThrows(() => encode(order), TypeError, "itself");
    assertEquals(deepStoredFormOf(order).price, "19.90");
  });

  it("are converted only to the depth that can be encoded", () => {
    let deep = [row()];
    for (let i = 0; i < 100_000; i++) deep = [deep];
    assert(deepStoredFormOf(deep) === deep);
  });

  it("reach every write of a store, and a channel's subscribers", async () => {
    const { members: [a, b] } = await clusterOf("ab");
    const [store, heard] = [a.store("s"), Promise.withResolvers()];
    await store.set("set", row());
    await store.add("add", row());
    assertEquals(await store.update("update", () => row()), STORED);
    assertEquals(await store.getOrSet("getOrSet", row), STORED);
    for (const key of ["set", "add", "update", "getOrSet"]) {
      assertEquals(await b.store("s").get(key), STORED);
    }
    await channel(a, "c").subscribe(heard.resolve);
    await channel(a, "c").publish(row());
    assertEquals(await during(a, heard.promise), STORED);
    await assertRejects(() => store.update("k", () => Promise.resolve(1)), TypeError, "Promise");
    await assertRejects(() => channel(a, "c").publish(row({ n: NaN })), TypeError, "NaN");
  });

  it("have the same form in a result of getOrSet that is too large to store", async () => {
    const { members: [a] } = await clusterOf("a");
    const text = "x".repeat(9 * MIB);
    const rows = await a.store("s").getOrSet("k", () => [row({ text }), row()]);
    assertEquals(rows, [{ ...STORED, text }, STORED]);
    assertEquals(await a.store("s").get("k"), undefined);
  });
});
