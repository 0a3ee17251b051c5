// @ts-nocheck: test code
import { assert, assertEquals, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import * as shard from "./mod.ts";

/** Returns an untyped export, to pass invalid arguments. */
const call = (name: string) =>
  shard[name as keyof typeof shard] as unknown as (...args: unknown[]) => unknown;
const place = (name: string, node: unknown) =>
  (call(name)() as { place(nodes: unknown): unknown }).place([node]);

const factories: Readonly<Record<string, string>> = {
  ring: "create a ring",
  rendezvous: "create rendezvous hashing",
  multiprobe: "create multiprobe hashing",
  jump: "create jump hashing",
  maglev: "create a maglev table",
  bounded: "bound loads",
};

describe("options", () => {
  it("jump() rejects an invalid order", () => {
    assertThrows(() => call("jump")({ order: "numbers" }), TypeError, "bytes or natural");
  });

  for (const [name, action] of Object.entries(factories)) {
    it(`${name}() rejects unknown options by name, and invalid options`, () => {
      assertThrows(
        () => call(name)({ token: 5 }),
        TypeError,
        `Cannot ${action} as there is no option 'token': known are `,
      );
      for (const options of [null, 5, "tokens"]) {
        assertThrows(
          () => call(name)(options),
          TypeError,
          `Cannot ${action} as 'options' must be an object: current value is ${options}`,
        );
      }
      for (const hash of [null, "xxh64", {}, { name: "x", bits: 16, hash: () => 0n }]) {
        assertThrows(() => call(name)({ hash }), TypeError, "'hash' must be a hash family");
      }
    });

    it(`${name}() places a safe integer like its decimal string`, () => {
      for (const hash of [shard.xxh64, shard.murmur3]) {
        const placement = (call(name)({ hash }) as shard.Algorithm).place([..."abcdefgh"]);
        for (const key of [0, -0, 1, 2, 42, -7, 1e15, Number.MAX_SAFE_INTEGER]) {
          for (const options of [undefined, { spreadZones: true }]) {
            assertEquals(placement.owners(key, 3, options), placement.owners(`${key}`, 3, options));
          }
        }
      }
    });

    it(`${name}() rejects nodes and keys of the wrong type`, () => {
      for (const node of [null, undefined, 5, {}, { name: 5 }]) {
        assertThrows(() => place(name, node), TypeError, "'name' must be a string");
      }
      assertThrows(() => place(name, { name: "a", zone: 1 }), TypeError, "'zone' must be a string");
      const one = (call(name)() as shard.Algorithm).place;
      assertThrows(() => one("10.0.0.1:80"), TypeError, "'nodes' must be a list");
      for (const weight of ["1", null, {}]) {
        assertThrows(() => place(name, { name: "a", weight }), RangeError, "'weight'");
      }
      const placement = place(name, "a") as shard.Placement;
      for (const key of [true, null, undefined, {}]) {
        assertThrows(() => placement.owners(key as string, 1), TypeError, "'key' must be a string");
      }
      for (const key of [1.5, NaN, Infinity, 2 ** 53]) {
        assertThrows(() => placement.owners(key, 1), RangeError, "a safe integer or a ready hash");
      }
      for (const count of ["1", "x", null]) {
        assertThrows(
          () => placement.owners("k", count as unknown as number),
          RangeError,
          "'count'",
        );
      }
    });
  }

  it("rejects strings, missing values and huge values for numeric options", () => {
    for (const value of ["5", null, NaN, 1e308, Infinity, -0.5]) {
      assertThrows(() => call("ring")({ tokens: value }), RangeError, "'tokens'");
      assertThrows(() => call("ring")({ cachedLists: value }), RangeError, "'cachedLists'");
      assertThrows(() => call("maglev")({ tableSize: value }), RangeError, "'tableSize'");
      assertThrows(() => call("bounded")({ loadFactor: value }), RangeError, "'loadFactor'");
      const a = shard.rendezvous().place(["a"]);
      assertThrows(() => call("movement")(a, a, { samples: value }), RangeError, "'samples'");
    }
    for (const caps of [null, [["a", 1]], { a: 1 }]) {
      assertThrows(() => call("bounded")({ caps }), TypeError, "'caps' must be a Map");
    }
  });

  it("movement() and sharder() reject unknown options", () => {
    const a = shard.ring({ tokens: 1 }).place(["a"]);
    assertThrows(() => call("movement")(a, a, { sample: 5 }), TypeError, "no option 'sample'");
    const algorithm = shard.ring({ tokens: 1 });
    assertThrows(
      () => call("sharder")(algorithm, [], { zones: 5 }),
      TypeError,
      "no option 'zones'",
    );
    const owners = shard.sharder(algorithm, []);
    assertThrows(() => owners.lookup("k", 0, "write" as "read"), TypeError, "'op' must be read");
    const odd = { name: "a", addr: "a:1", self: false, state: "gone" };
    assertThrows(() => call("sharder")(algorithm, [odd]), TypeError, "'state' must be viewer or");
  });

  it("peerJson() has ckit's fields, frozen", () => {
    const json = shard.peerJson({ name: "a", addr: "a:1", self: true, state: "viewer" });
    assertEquals(JSON.stringify(json), `{"name":"a","addr":"a:1","isSelf":true,"state":"viewer"}`);
    assert(Object.isFrozen(json));
  });
});
