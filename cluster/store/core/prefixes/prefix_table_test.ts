// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { keyHash } from "../../table/hash.ts";
import { SortedNumbers } from "../../table/sorted_numbers.ts";
import { Prefix } from "./prefix.ts";
import { Replica } from "../replica/replica.ts";
import { recordsOf } from "../replica/snapshot.ts";
import { encodePartitions, survey } from "./survey.ts";
import { Usage } from "../memory/usage.ts";

const hash = keyHash("");
/** Keys and prefixes collide, at both ends of the range. */
const weakHash = (key, start) => (hash(key, start) % 16 * 2 ** 28 - key.length % 2) >>> 0;
const range = (length) => Array.from({ length }, (_, at) => at);

function memberOf(partitions, hash) {
  const usage = new Usage(), { prefixTable } = usage;
  const replicas = range(partitions).map((at) => new Replica(true, usage, hash, at));
  return {
    usage,
    replicas,
    write: (partition, key, text) => replicas[partition].entries.apply(key, text, 1),
    index: ({ entries }, text, maxBytes = Infinity) =>
      entries.tableOf(text) &&
      entries.prefixIndexes.page(entries.tableOf(text), new Prefix(text), 0, maxBytes),
    named(text) {
      const mayHold = prefixTable.lookup(new Prefix(text));
      return range(partitions).filter(mayHold);
    },
    survey: (text, isForClear) =>
      survey({
        prefix: new Prefix(text),
        prefixTable,
        partitions: encodePartitions(range(partitions)),
        isForClear,
        find: (partition) => replicas[partition],
        expiryMs: 0,
      }),
  };
}

/** Each of its users has one key, and each of 16 replicas has an index. */
function indexedMember(users) {
  const member = memberOf(16, hash);
  const write = (user, text) => member.write(user % 16, `s\0${user}:key`, text);
  for (const user of range(users)) write(user, "1");
  for (const replica of member.replicas) member.index(replica, "s\0:");
  /** Looks up 200 users, and returns the mean number of replicas that are named in vain. */
  const lookUp = (first) =>
    range(200).reduce((sum, at) => {
      const named = member.named(`s\0${first + at}:`);
      assert(named.includes((first + at) % 16));
      return sum + named.length - 1;
    }, 0) / 200;
  /** The first round fills the table. */
  const surplusFrom = (first) => (lookUp(first), lookUp(first));
  return { ...member, writeUser: write, surplusFrom };
}

describe("a member's table of prefixes", () => {
  it("hides no key from a survey through writes, commits, snapshots and dropped indexes", async () => {
    // There are more kinds of prefixes than a table keeps indexes for.
    const ends = [":", ":", ":", ":", ":a:", ":a:b/", ":a:b/c.", ":a:b/c.d-", ""];
    const step = fc.record({
      action: fc.constantFrom(
        ..."add add delete delete commit commit commit empty snapshot drop".split(" "),
      ),
      partition: fc.nat(2),
      store: fc.constantFrom("s\0", "s\0", "s\0", "t\0"),
      first: fc.nat(150),
      count: fc.nat(80),
      end: fc.constantFrom(...ends),
    });
    let ruledOut = 0;
    const check = (steps, hash) => {
      const member = memberOf(3, hash), { replicas, usage } = member;
      for (const { action, partition, store, first, count, end } of steps) {
        const replica = replicas[partition], { log, entries } = replica;
        const keys = range(count).map((at) => `${store}${first + at >> 1}:a:b/c.d-${first + at}`);
        const put = (keys, text) =>
          replica.put({
            position: log.lastIndex + 1,
            epoch: 1,
            timeMs: 0,
            writes: keys.map((key) => [key, text]),
          });
        if (action === "add" || action === "delete") put(keys, action === "add" ? "1" : null);
        else if (action === "empty") put(entries.keys(), null);
        else if (action === "commit") replica.commit(Infinity);
        else if (action === "drop") {
          entries.prefixIndexes.clear();
          member.index(replica, store + end, 500);
        } else {
          for (const record of recordsOf(replicas[(partition + 1) % 3], 1_000)) {
            replica.apply(record);
          }
        }
        const stored = replicas.map(({ entries }) => entries.keys());
        for (const user of range(6)) {
          const prefix = store + (first + 17 * user) % 100 + end;
          const held = stored.map((keys) => keys.filter((key) => key.startsWith(prefix)));
          assertEquals(
            member.survey(prefix, false).entries.map(([key]) => key).sort(),
            held.flat().sort(),
          );
          assertEquals(
            member.survey(prefix, true).remaining.map(({ partition }) => partition),
            range(3).filter((at) => held[at].length > 0 || replicas[at].hasDirtyKeys(prefix)),
          );
          ruledOut += 3 - member.named(prefix).length;
        }
      }
      for (const replica of replicas) replica.clear();
      assertEquals(usage.prefixIndexBytes, 0);
    };
    const steps = fc.array(step, { minLength: 120, maxLength: 120 });
    await fc.assert(fc.property(steps, fc.constantFrom(hash, weakHash), check), {
      seed: 1,
      numRuns: 12,
    });
    assert(ruledOut > 1_000, `${ruledOut}`);
  });

  it("is filled over several lookups, and follows the writes between them", () => {
    const member = indexedMember(16_000), { usage } = member, before = usage.prefixIndexBytes;
    assert(member.named("s\0none:").length >= 11);
    assertEquals(Math.round((usage.prefixIndexBytes - before) / 1_000), 32);
    for (const user of range(200)) member.writeUser(16_000 + user, "1");
    assert(member.surplusFrom(16_000) < 1.3);
  });

  it("searches as little for the first lookup in a large store as in a small one", () => {
    const searchesAmong = (users) => {
      const { named } = indexedMember(users), { ceiling } = SortedNumbers.prototype;
      let searches = 0;
      SortedNumbers.prototype.ceiling = function (number) {
        searches++;
        return ceiling.call(this, number);
      };
      try {
        named("s\0none:");
      } finally {
        SortedNumbers.prototype.ceiling = ceiling;
      }
      return searches;
    };
    assertEquals([searchesAmong(1_000), searchesAmong(16_000)], [128, 128]);
  });

  it("forgets deleted keys, and keeps its precision and size as a store grows and shrinks", () => {
    const { usage, writeUser, surplusFrom, named } = indexedMember(1_000);
    assert(surplusFrom(0) < 1.3);
    for (const user of range(20_000)) {
      writeUser(user, null);
      writeUser(user + 1_000, "1");
    }
    assert(surplusFrom(20_000) < 1.3);
    for (const user of range(8_000)) writeUser(user, "1");
    assert(surplusFrom(0) < 1.3);
    for (const user of range(8_000)) writeUser(user, null);
    const before = usage.prefixIndexBytes;
    named("s\0none:");
    assertEquals(Math.round((usage.prefixIndexBytes - before) / 1_000), 2);
  });

  it("names a partition whose index was dropped, and still rules out the others", () => {
    const { replicas, named, surplusFrom } = indexedMember(1_000);
    surplusFrom(0);
    replicas[3].entries.prefixIndexes.clear();
    assert(named("s\0none:").includes(3) && surplusFrom(0) < 2.3);
  });

  it("spares a survey the indexes that it rules out", () => {
    const member = indexedMember(1_000), searched = [];
    member.surplusFrom(0);
    for (const [partition, { entries: { prefixIndexes } }] of member.replicas.entries()) {
      const page = prefixIndexes.page.bind(prefixIndexes);
      prefixIndexes.page = (...args) => (searched.push(partition), page(...args));
    }
    assertEquals(member.survey("s\0" + "7:", false).entries.length, 1);
    assert(searched.length < 5, `${searched}`);
  });
});
