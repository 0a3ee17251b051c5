// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { AppendedNames, numberOf } from "../owner/appended_names.ts";
import { range, TestCluster } from "./_harness.ts";

const inbox = ({ storage, destroy }) => ({
  /** Returns the number of the last name. */
  send(count = 1) {
    range(count).forEach((i) => storage.append(i));
    return numberOf(storage.entries({ prefix: "#", reverse: true }).next().value[0]);
  },
  names: (options = {}) => storage.entries(options).map(([name]) => name).toArray(),
  set: (name) => storage.set(name, 0),
  delete: (name) => storage.delete(name),
  destroy,
});

const nameOf = (number) => `#${String(number).padStart(15, "0")}`;
const inboxes = (count) => new TestCluster(inbox, { idleMs: 100 }).start(count);
const storedKeys = ({ runtime }) =>
  [...runtime.data.replicas.all.values()].flatMap(({ replica }) => replica.entries.keys());

describe("objects: appended names", () => {
  it("only grow, and are consecutive while any is stored, whatever is deleted and whenever it reloads", async () => {
    const steps = fc.array(fc.tuple(fc.nat(5), fc.nat(9)), { maxLength: 60, size: "max" });
    await fc.assert(
      fc.property(steps, (steps) => {
        const stored = new Set(), marks = { record: null, highWaterMark: 0 };
        let names = new AppendedNames({ count: 0, highest: 0 }, marks), last = 0;
        for (const [type, pick] of steps) {
          if (type <= 1) {
            const number = numberOf(names.next);
            assert(stored.size > 0 ? number === last + 1 : number > last);
            stored.add(names.next);
            names.added(last = number);
          } else if (type === 2 && stored.delete([...stored][pick % stored.size])) names.deleted();
          else if (type === 3 && pick < 3) stored.clear(), names.cleared();
          else if (type === 4) marks.highWaterMark += pick; // another object
          else if (type === 5) {
            const highest = Math.max(0, ...stored.values().map(numberOf));
            names = new AppendedNames({ count: stored.size, highest }, marks);
          }
          const { record = marks.record, highWaterMark = 0 } = names.takeWrites(stored);
          marks.record = record;
          marks.highWaterMark = Math.max(marks.highWaterMark, highWaterMark);
          assertEquals(record !== null, stored.size > 0 && !stored.has(nameOf(last)));
          assertEquals(names.takeWrites(stored), {});
        }
      }),
      { numRuns: 300, seed: 1 },
    );
  });

  it("continue after an object was emptied, also if a shorter one is emptied later and the owner changes", async () => {
    const env = await inboxes(3);
    const other = env.gateway.get(env.keysInSamePartition(1)[0]);
    assertEquals([await other.send(2), await env.k.send(5)], [2, 5]);
    await Promise.all([env.k.destroy(), other.destroy()]);
    assertEquals(storedKeys(env.owner).length, 1);
    await env.move(env.third);
    assertEquals(await env.k.send(), 6);
  });

  it("stay consecutive after the last entry was deleted, whatever other objects do", async () => {
    const env = await inboxes(1);
    const other = env.gateway.get(env.keysInSamePartition(1)[0]);
    await env.k.send(3);
    await env.k.delete(nameOf(3));
    await other.send(5_000);
    await other.destroy();
    await env.advance(2_000);
    assertEquals([await env.k.send(), await other.send()], [4, 5_001]);
    assertEquals(storedKeys(env.owner).length, 5);
  });

  it("continue after a restore into other partitions, from the higher of both clusters' marks", async () => {
    const env = await inboxes(1);
    for (const i of range(9)) await env.gateway.get(`${i}`).send(9 - i);
    await env.k.send(3);
    await env.k.delete(nameOf(3));
    for (const i of range(9)) await env.gateway.get(`${i}`).destroy();
    const backup = new Blob(await Array.fromAsync(env.gateway.cluster.backup()));
    const target = await new TestCluster(inbox).join("target", { partitions: 7 });
    await target.get("own").send(50);
    await target.get("own").destroy();
    await target.cluster.restore(backup.stream());
    const { cluster } = target;
    for (const key of [..."012345678", "own"]) {
      const isWithOwn = cluster.partition(key) === cluster.partition("own");
      assertEquals(await target.get(key).send(), isWithOwn ? 51 : 10);
    }
    assertEquals(await target.get("k").send(), 4);
  });

  it("of other objects are not used up by one that has set the highest name", async () => {
    const env = await inboxes(1);
    await env.k.set(nameOf(10 ** 15 - 1));
    await env.k.destroy();
    await env.advance(1_000);
    assertEquals(await env.gateway.get(env.keysInSamePartition(1)[0]).send(), 1);
    await assertRejects(() => env.k.send(), RangeError, "no name follows");
  });

  it("are paged with startAfter, which is an exclusive lower bound", async () => {
    const { k } = await inboxes(1);
    for (const name of ["", "a", "a\0", "b"]) await k.set(name);
    assertEquals(await k.names({ startAfter: "" }), ["a", "a\0", "b"]);
    assertEquals(await k.names({ startAfter: "a", limit: 1 }), ["a\0"]);
    assertEquals(await k.names({ startAfter: "a", reverse: true }), ["b", "a\0"]);
    assertEquals(await k.names({ startAfter: "a", start: "b" }), ["b"]);
    await assertRejects(() => k.names({ startAfter: 1 }), TypeError, "'startAfter' must be a");
  });
});
