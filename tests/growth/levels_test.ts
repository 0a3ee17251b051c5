// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { after, before, describe, it } from "node:test";
import { SERVICES } from "../../cluster/service_table.ts";
import { range, usageOf } from "../../cluster/store/_harness.ts";
import { runtimeOf } from "../../cluster/store/wal/_harness.ts";
import { EXPIRY_INTERVAL_MS, MAX_NAMES } from "../../kit/pure/named_counters.ts";
import { needs } from "../_needs.ts";
import { clusterWithClient } from "./_harness.ts";
import { growthOf, heapCensus } from "./_harness_heap.ts";
import { ROWS } from "./_harness_rows.ts";

const NAMES = 60;
/** Every name has this form, and so tells which row has left it behind. */
const NAME = /tenant-\d+-of-([\w ]+)\./;
/** Labels are the last to expire. */
const SETTLE_MS = 2 * EXPIRY_INTERVAL_MS + 30_000;
/** Policies, their declarations, their entries in Raft's log and the records of jobs are made of these. */
const RECORD_KINDS = /^object (Object|Array|Uint8Array|Map|Declaration|WeakRef)$/;

const rows = Object.entries(ROWS).map(([title, row]) => ({ title, ...row }));
const titlesIn = (text) => [...new Set(text.matchAll(RegExp(NAME, "g")).map(([, title]) => title))];
/** A leak keeps something of every name. The test runner and the latest calls keep a little too. */
const isLeak = ([, count]) => count >= 0.8 * NAMES;

function storedKeysOf(member) {
  return runtimeOf(member).data.replicas.all.values()
    .flatMap(({ replica }) => replica.entries.tables.values())
    .flatMap((table) => range(table.size).map((slot) => table.keyAt(slot))).toArray();
}

it("every service has a row in the test of growth", () => {
  const covered = new Set(rows.map(({ service }) => service));
  assertEquals(SERVICES.flatMap((service, index) => covered.has(service) ? [] : index), []);
});

describe("names that were used and are finished", needs("env", "read", "sys"), () => {
  let env, census, lastName = 0;

  /** Uses new names, waits until all is expired, and returns the growth of the heap. */
  async function useNames(selected, count) {
    for (const { title, use } of selected) {
      const uses = range(count).map(() => use(env, `tenant-${++lastName}-of-${title}.`));
      await env.during(Promise.all(uses).then(() => void uses.splice(0)));
    }
    await env.world.advance(SETTLE_MS);
    const previous = census;
    census = await heapCensus(NAME);
    return previous && growthOf(previous, census);
  }

  /** Returns the rows whose names are left outside the heap, apart from policies. */
  async function leftovers() {
    const found = { state: "", labels: "", stored: "" };
    for (const member of env.members) {
      const { stores: _stores, queues: _queues, ...state } = runtimeOf(member).state;
      found.state += JSON.stringify(state);
      found.labels += await (await member.metricsRoutes().request("/metrics")).text();
      found.stored += storedKeysOf(member).join();
    }
    return Object.entries(found).flatMap(([place, text]) =>
      titlesIn(text).map((title) => `${place} of ${title}`)
    );
  }

  // The first round loads all code, fills the bounded tables of labels, and lets those expire.
  before(async () => {
    env = await clusterWithClient("ab", { partitions: 2 });
    [env.a, env.b] = env.members;
    for (const { setUp } of rows) setUp?.(env);
    await useNames(rows, MAX_NAMES + 1);
  });

  after(() => Promise.all([env.client, ...env.members].map((one) => one.close())));

  it("leave nothing on the heap, in the replicated state, in labels or in stored data", async () => {
    const selected = rows.filter(({ keptObjects }) => keptObjects === undefined);
    const sizes = () =>
      env.members.map((member) => {
        const { stores, queues, settings } = runtimeOf(member).state;
        return [usageOf(member).dataBytes, storedKeysOf(member).length, stores, queues, settings];
      });
    const level = JSON.stringify(sizes());
    const { kinds, named } = await useNames(selected, NAMES);
    assertEquals([...named, ...kinds].filter(isLeak), []);
    assertEquals(JSON.stringify(sizes()), level);
    assertEquals(await leftovers(), ["stored of jobs"]);
  });

  it("leave only their policy, or a job's record", async () => {
    const selected = rows.filter(({ keptObjects }) => keptObjects !== undefined);
    const { kinds } = await useNames(selected, NAMES);
    assertEquals(kinds.filter(isLeak).filter(([kind]) => !RECORD_KINDS.test(kind)), []);
    const kept = kinds.reduce((sum, [, count]) => sum + count, 0) / NAMES;
    const allowed = selected.reduce((sum, { keptObjects }) => sum + keptObjects, 0);
    assertEquals(await leftovers(), ["stored of jobs"]);
    assert(
      kept <= allowed,
      `${kept} objects for each name, mostly ${kinds.slice(0, 12).join("; ")}`,
    );
  });
});
