// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { clusterOf, range } from "../_harness.ts";
import { DecodedValues, MAX_SHARED_KEYS, MIN_SHARED_LENGTH } from "./decoded_values.ts";

const textOf = (n, length = MIN_SHARED_LENGTH) => `[[${n}],"`.padEnd(length - 2, "x") + '"]';

/** The numbers of the reads, from 1, that returned the same object as the one before. */
function sharedOf(texts, between = () => {}) {
  const values = new DecodedValues();
  const read = texts.map((text) => (between(values), values.decode("s\0", "k", text)));
  read.forEach((value, at) => assertEquals(value, JSON.parse(texts[at])));
  assert(read.every((value) => Object.isFrozen(value) && Object.isFrozen(value[0])));
  return range(read.length).filter((at) => read[at] === read[at - 1]).map((at) => at + 1);
}

const repeated = (text, count) => Array(count).fill(text);

describe("decoded values", () => {
  it("are shared after four reads of a large text, and again after it has changed", () => {
    assertEquals(sharedOf([...repeated(textOf(1), 6), ...repeated(textOf(2), 5)]), [5, 6, 11]);
    assertEquals(sharedOf(repeated(textOf(1, MIN_SHARED_LENGTH - 1), 9)), []);
  });

  it("are kept ever more rarely while each read finds another text", () => {
    for (const [changes, first] of [[4, 9], [8, 17], [32, 65], [128, 193]]) {
      const texts = [...range(changes).map((n) => textOf(n)), ...repeated(textOf(-1), 70)];
      assertEquals(sharedOf(texts)[0], first);
    }
  });

  it("are kept for a bounded number of keys", () => {
    const among = (count) =>
      sharedOf(repeated(textOf(1), 5), (values) => {
        for (const other of range(count)) values.decode(`${other}\0`, "k", textOf(2));
      });
    assertEquals([among(MAX_SHARED_KEYS - 1), among(MAX_SHARED_KEYS)], [[5], []]);
  });

  it("serve every kind of read, unless the value has a part that a reader could change", async () => {
    const { members: [member] } = await clusterOf("a");
    const store = member.store("s"), padding = "x".repeat(MIN_SHARED_LENGTH);
    const readAll = () =>
      Promise.all(
        range(3).flatMap(() => [
          store.get("k"),
          store.entry("k").then(({ value }) => value),
          store.getOrSet("k", () => {}),
        ]),
      );
    await store.set("k", { padding });
    assertEquals(new Set(await readAll()).size, 4);
    await store.set("k", { padding, at: new Date(5) });
    assertEquals(new Set((await readAll()).map(({ at }) => at)).size, 9);
  });
});
