// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { forkOf, forkSuffix, generationTag } from "../generation.ts";
import { isAfter, nextId } from "./hello.ts";
import { Successors } from "./successors.ts";

const OLD = "7f3a.1", UNRECORDED = nextId(OLD, "91c0");
const NEW = UNRECORDED + forkSuffix(OLD, { term: 5, index: 100 });
const AT_FORK = {
  member: "b~1",
  position: [10, 5, 100],
  commitIndex: 100,
  hasQuorum: false,
  lastContactMs: 0,
};

/** Returns a function that shows the member a hello, and tells what it then does. */
function member(options) {
  const core = new Successors({ cluster: OLD, isDurable: true, mayRejoin: false, ...options });
  return ({ id = NEW, base = 20, awaited, isRelayed = false, nowMs = 1_000, ...own } = {}) => {
    const other = { id, position: [base, 6, 110], awaited };
    const [effect] = core.step({ own: { ...AT_FORK, ...own }, other, isRelayed }, nowMs);
    return effect ??
      `${core.isActive ? "active" : "inactive"}, ${core.mayJoin(id) ? "joins" : "stays"}`;
  };
}

describe("a member that sees a later generation", () => {
  const cases = [
    ["joins from the fork", {}, "inactive, joins"],
    ["joins with an uncommitted tail", { position: [10, 5, 105] }, "inactive, joins"],
    ["stops after a later commit", { commitIndex: 101 }, "stop"],
    [
      "stops after a later term, whatever its clock",
      { position: [1, 6, 90], commitIndex: 80 },
      "stop",
    ],
    ["stops if it has a quorum and a later commit", {
      hasQuorum: true,
      commitIndex: 101,
      awaited: ["b~1"],
    }, "stop"],
    ["stops with a peer while it has a quorum", { hasQuorum: true, isRelayed: true }, "stop"],
    ["joins although a peer stops", { isRelayed: true }, "inactive, joins"],
    ["joins if no fork is recorded", { id: UNRECORDED, base: 10 }, "inactive, joins"],
    ["stops if it resumed after an unrecorded fork", { id: UNRECORDED, base: 9 }, "stop"],
    [
      "ignores the position of a sender without state",
      { id: UNRECORDED, base: 0 },
      "inactive, joins",
    ],
    ["ignores another lineage", { id: `0${NEW}`, commitIndex: 101 }, "active, joins"],
  ];
  for (const [name, hello, expected] of cases) {
    it(name, () => assertEquals(member()(hello), expected));
  }

  it("stops after two recoveries, unless its log is empty", () => {
    const id = nextId(NEW, "ab") + forkSuffix(NEW, { term: 9, index: 900 });
    assertEquals(member()({ id }), "stop");
    assertEquals(member()({ id, position: [0, 0, 0] }), "inactive, joins");
  });

  it("leaves an automatic re-bootstrap to the bootstrap protocol", () => {
    assertEquals(member({ isDurable: false })({ id: UNRECORDED, base: 9 }), "active, joins");
    assertEquals(member({ isDurable: false })({ commitIndex: 101 }), "stop");
  });

  it("stops once, when a later renewal proves its quorum", () => {
    const see = member();
    assertEquals(see({ hasQuorum: true, lastContactMs: 1_000 }), "active, stays");
    assertEquals(see({ hasQuorum: true, lastContactMs: 1_001, nowMs: 2_000 }), "stop");
    assertEquals(see(), "inactive, stays");
  });

  it("ignores commits after it has retired, or with the operator's consent", () => {
    const see = member();
    see();
    assertEquals(see({ commitIndex: 101 }), "inactive, joins");
    assertEquals(member({ mayRejoin: true })({ commitIndex: 101 }), "inactive, joins");
  });

  it("waits to learn whether all partitions wait for it", () => {
    for (const [awaited, expected] of [[["b~1"], "inactive, joins"], [["c~1"], "stop"]]) {
      const see = member();
      assertEquals(see({ commitIndex: 101, awaited: null }), "inactive, stays");
      assertEquals(see({ awaited }), expected);
    }
  });
});

describe("a cluster id", () => {
  it("records a fork for one generation", async () => {
    await fc.assert(fc.property(fc.maxSafeNat(), fc.maxSafeNat(), (term, index) => {
      const id = nextId(NEW, "0a") + forkSuffix(NEW, { term, index });
      assertEquals(forkOf(id), { parentTag: generationTag(NEW), term, index });
      assert(isAfter(id, NEW) && isAfter(nextId(id), id));
      assertEquals(forkOf(nextId(id, "0b")), undefined);
    }));
  });

  it("has the upper 30 bits of its CRC-32 as its tag", () => {
    assertEquals(generationTag("123456789"), 0x32fd0e49);
  });
});
