// @ts-nocheck: test code
import { assertEquals, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { Cluster, memory } from "../../../mod.ts";
import { once } from "../../services/jobs/mod.ts";

const SLOW = { timeout: 60_000 };
const logger = { debug() {}, info() {}, warn() {}, error() {} };

/** Fails instead of spinning: a start that waits forever lets virtual time pass forever. */
function start(cluster, coordination) {
  const abort = new AbortController();
  const started = cluster.start(undefined, { signal: abort.signal });
  return Promise.all([started, coordination.advance(10_000).then(() => abort.abort())]);
}

const namesOf = ({ members }) => members.map(({ name }) => name);

describe("a member of memory() that has not started", () => {
  it("does not delay the start of another, and can join later", SLOW, async () => {
    const coordination = memory();
    await using late = new Cluster({ name: "late", coordination, logger });
    await using early = new Cluster({ name: "early", coordination, logger });
    await start(early, coordination);
    assertEquals(namesOf(early), ["early"]);
    await start(late, coordination);
    assertEquals(namesOf(early), ["early", "late"]);
  });

  it("does not take the faults of a running member with its name", SLOW, async () => {
    const coordination = memory();
    await using a = await Cluster.join({ name: "a", coordination, logger });
    await using _b = await Cluster.join({ name: "b", coordination, logger });
    await using _unstarted = new Cluster({ name: "c", coordination, logger });
    await Cluster.join({ name: "c", coordination, logger });
    await coordination.advance(10_000);
    coordination.crash("c");
    await coordination.advance(10_000);
    assertEquals(namesOf({ members: a.members.filter(({ live }) => live) }), ["a", "b"]);
  });
});

describe("the wall clock of memory()", () => {
  const starts = {
    "2030-01-01T00:01:00.000Z": undefined,
    "2020-01-01T00:01:00.000Z": new Date("2020-01-01T00:00:00Z"),
    "2031-05-05T03:00:00.000Z": new Date("2031-05-05T02:59:00Z"),
    "2200-01-01T00:00:00.000Z": new Date("2199-12-31T23:59:10Z"),
  };
  for (const [expected, startAt] of Object.entries(starts)) {
    it(`starts at ${startAt?.toISOString() ?? "its default"} on every member`, SLOW, async () => {
      const coordination = memory({ startAt });
      startAt?.setTime(0);
      const dues = [];
      await using _a = await Cluster.join({ coordination, logger });
      await coordination.advance(10_000);
      await using late = await Cluster.join({ coordination, logger, thread: true });
      once(late, "report", "* * * * *", ({ due }) => void dues.push(due.toISOString()));
      await coordination.advance(60_000);
      assertEquals(dues, [expected]);
    });
  }

  it("refuses a start that is no valid date from 2020 to 2199", () => {
    for (const startAt of ["2031-05-05", Date.UTC(2031, 0), null, {}]) {
      assertThrows(() => memory({ startAt }), TypeError, "'startAt' must be a Date");
    }
    for (const ms of [NaN, Date.UTC(2020, 0) - 1, Date.UTC(2200, 0)]) {
      assertThrows(() => memory({ startAt: new Date(ms) }), RangeError, "from 2020 to 2199");
    }
  });
});
