// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Cluster, memory } from "../../../mod.ts";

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
