// @ts-nocheck: test code
import { assert, assertEquals, assertNotEquals } from "@std/assert";
import { describe, it } from "node:test";
import { seeded } from "../../../../kit/pure/_harness_seeded.ts";
import { newReplica, TestLeader } from "../_harness.ts";
import { KEEP_VALUE } from "../change.ts";
import { namedRequest, RETENTION_MS } from "../replica/deduplication.ts";
import { CLAIMS } from "../keys.ts";
import { operation } from "../operation.ts";
import { TestPartition } from "./_harness.ts";
import { decodeClient, decodeHeader, encodeHeader, MAX_POSITION_LAG } from "./header.ts";

const entriesOf = ({ entries }, keeps = () => true) =>
  entries.keys().filter(keeps).sort().map((key) => [key, entries.peek(key)]);
const rowCount = ({ tables }) => tables.contents.get(0).rows.size;

function filled(count = 20, isPersisted = true) {
  const one = new TestPartition(isPersisted);
  for (let at = 0; at < count; at++) one.append([[`s\0${at}`, "1"]]);
  if (isPersisted) one.drain();
  return one;
}

describe("the database as a replica", () => {
  it("holds back persisted changes and those behind them, and no others", () => {
    const one = filled();
    one.wakeUps = 0;
    assert(one.append([["cache\0k", "1"], [`${CLAIMS}s\0k`, "1"]], namedRequest("cache\0k", "id")));
    assert(one.append([], ["client", 1, 1]));
    assertEquals([one.drain(), one.wakeUps, one.core.isCurrent], [0, 0, true]);
    assert(!one.append([], namedRequest("s\0k", "id"), "false"));
    assert(!one.append([["cache\0k", "2"]], namedRequest("cache\0k", "other")));
    assertEquals([one.wakeUps, one.write().rows.length, one.commit()], [2, 1, true]);
  });

  it("gets only replicated changes, in writes of bounded size", () => {
    const one = filled();
    one.replicatedIndex = 30;
    for (let at = 0; at < 20; at++) one.append([[`s\0${at}`, "2"]]);
    assertEquals(
      [one.drain(), one.tables.headerOf(0).position, one.core.offeredIndex],
      [3, 30, 30],
    );
  });

  it("keeps a follower out of sync until it has what the database may have", () => {
    const [replica, follower] = [newReplica(), newReplica()];
    replica.database = { offeredIndex: 2, limit: () => 0 };
    const leader = new TestLeader(replica, { inSync: ["a"], lagging: ["b"], minInSync: 1 });
    assertEquals(leader.exchange("b", follower), []);
    leader.request(operation("set", "s\0k", "1"), ["client", 1, 1]);
    assertEquals(leader.exchange("b", follower).map(({ type }) => type), ["promote"]);
  });

  it("a new leader commits after its fence, and needs no write", () => {
    const one = filled();
    one.append([["cache\0k", "1"]]);
    one.replica.log.trim(0, 0, Infinity);
    one.elect();
    assert(!one.append([]));
    assertEquals([one.drain(), one.commit()], [0, true]);
  });

  it("a leader stops at a later epoch, and yields to a database that is ahead", () => {
    const [one, outdated] = [filled(), filled(19)];
    outdated.tables.contents = one.tables.contents;
    outdated.elect();
    one.tables.contents = one.load().tables.contents;
    for (const [leader, status] of [[one, "deposed"], [outdated, "ahead"]]) {
      leader.append([["s\0k", "1"]]);
      leader.drain();
      leader.core.invalidate();
      assertEquals([leader.core.status, leader.commit(), rowCount(leader)], [status, false, 20]);
    }
  });

  it("repairs from the log, or else switches to a full copy and purges the old one", () => {
    const one = filled();
    const [backup, { copy }] = [one.tables.contents, one.tables.headerOf(0)];
    one.append([["s\0new", "1"]]);
    one.drain();
    one.tables.contents = backup;
    one.fence();
    assertEquals([one.core.needsRepair, one.core.isCurrent], [true, false]);
    assertEquals([one.drain(), one.core.needsRepair, one.core.duePurge], [1, false, undefined]);
    one.replica.log.trim(0, 0, Infinity);
    one.tables.contents = backup;
    one.fence();
    assertEquals(one.write({ mayCopy: false }), undefined);
    while (one.write() && one.core.isCopying) {
      assertEquals(
        [one.load().replica.entries.size, one.core.needsRepair, one.core.duePurge],
        [20, true, undefined],
      );
      assert(one.tables.headerOf(0).hasGarbage);
    }
    assertNotEquals(one.tables.headerOf(0).copy, copy);
    while (one.tables.purge(one.core.duePurge, 0));
    one.core.purged(0);
    assertEquals([rowCount(one), one.core.needsRepair, one.core.duePurge], [21, false, undefined]);
  });

  it("never replaces a copy by one without the last leader's writes", () => {
    const one = filled();
    one.append([["s\0acknowledged", "1"]]);
    one.write({ isResponseLost: true });
    one.exclude();
    one.elect();
    one.replicatedIndex = 0;
    assertEquals(one.drain(), 0);
    one.replicatedIndex = Infinity;
    while (one.write()) assertEquals(one.load().replica.entries.size, 21);
  });

  it("while persistence is switched on, commits wait only during the copy", () => {
    const one = filled(20, false);
    assert(one.commit());
    one.write();
    assertEquals(
      [one.append([["s\0k", "1"]]), one.core.isRequired, one.core.needsRepair],
      [false, false, false],
    );
    one.write({ isResponseLost: true });
    assert(one.commit());
    one.drain();
    assertEquals([one.core.isRequired, one.load().replica.entries.size], [true, 21]);
  });

  it("a policy costs a copy only for a store with entries, and only that store waits for its turn", () => {
    const one = filled();
    one.exclude("cache\0", "empty\0");
    assertEquals([one.core.isCurrent, one.write().rows, one.drain()], [false, [], 0]);
    one.append([["cache\0k", "1"]]);
    one.exclude();
    for (const [key, commits] of [["s\0k", true], ["cache\0later", false]]) {
      one.append([[key, "1"]]);
      one.write({ mayCopy: false });
      assertEquals(one.commit(), commits);
    }
    one.drain();
    assertEquals(entriesOf(one.load().replica), entriesOf(one.replica));
  });

  it("bounds the header, and deletes the rows of requests once they have expired", () => {
    const one = filled(0);
    for (let at = 0; at < 100; at++) one.append([["s\0k", "1"]], [`client ${at}`, 1, 1], "true");
    one.drain();
    assert(one.tables.contents.get(0).head.header.length < 2_000 && rowCount(one) > 50);
    one.core.purged(0);
    for (
      const [timeMs, isDue] of [
        [59_999, false],
        [60_000, true],
        [RETENTION_MS - 1, true],
        [RETENTION_MS, true],
        [1e6, false],
      ]
    ) {
      one.timeMs = timeMs;
      one.append([]);
      assertEquals(one.core.duePurge !== undefined, isDue);
      while (isDue && one.tables.purge(one.core.duePurge, timeMs));
      if (isDue) one.core.purged(timeMs);
    }
    one.append([["s\0k", "2"]]);
    one.drain();
    assertEquals([rowCount(one), one.tables.headerOf(0).clients.size], [1, 0]);
  });

  it("moves the mark before unpersisted changes could pass the positions of a load", () => {
    const one = filled();
    one.replica.log.reset({ position: 19 + MAX_POSITION_LAG / 2, epoch: 1 });
    one.fence();
    assertEquals(
      [one.append([]), one.append([]), one.drain(), one.commit()],
      [true, false, 1, true],
    );
  });

  it("a load skips and deletes expired and excluded rows, and continues beyond all positions", () => {
    const one = filled(1);
    one.timeMs = 5;
    one.append([["s\0expired", "1", 1_000], ["s\0live", "1", 1_001], ["t\0k", "1"]]);
    one.drain();
    one.exclude("t\0");
    const { replica, tables } = one.load({ wallMs: 1_000 });
    const { position, epoch, policy } = tables.headerOf(0);
    assertEquals(
      [replica.entries.size, rowCount({ tables }), replica.timeMs, replica.isComplete],
      [2, 2, 5, true],
    );
    assertEquals([position, epoch, policy], [2 + MAX_POSITION_LAG, 1_000, 2]);
    assertEquals([replica.log.commitIndex, replica.persistedIndex], [position, position]);
    assertEquals(
      one.load({ wallMs: Date.UTC(2020, 0, 2) }).replica.log.lastIndex,
      86_400_000 * 1_024,
    );
    const other = one.load({ origin: 8 });
    assertEquals([other.replica.entries.size, other.tables.headerOf(0).hasGarbage], [0, true]);
  });

  it("a load equals the committed state after any history", () => {
    for (let seed = 1; seed <= 40; seed++) {
      const [one, random, requests] = [new TestPartition(), seeded(seed), []];
      const pick = (all) => all[Math.floor(random() * all.length)];
      let backup = one.tables.contents;
      const append = (step) => {
        const key = `${pick(["s", "t", "cache"])}\0${pick([..."abcd"])}`;
        const request = pick([namedRequest(key, `${step}`), [pick([..."xyz"]), step, step - 30]]);
        const text = pick([null, `${step}`, `${step}`]);
        one.append(
          [[key, pick([text, text, KEEP_VALUE]), pick([step, Infinity])]],
          request,
          pick([null, "true", "x".repeat(600)]),
        );
        if (key[0] === "s") requests.push(request);
      };
      for (let step = 100; step < 300; step++) {
        one.timeMs = step;
        if (random() < 0.5) append(step);
        else if (random() < 0.7) {
          one.write({ mayCopy: random() < 0.7, isResponseLost: random() < 0.1 });
        } else {
          pick([
            () => one.elect(),
            () => one.replica.log.trim(0, 0, Infinity),
            () => one.exclude(...["t\0", "cache\0"].filter(() => random() < 0.5)),
            () => backup = one.tables.contents,
            () => (one.tables.contents = backup, one.fence()),
          ])();
        }
        if (step % 20 > 0) continue;
        one.drain();
        assert(one.commit(), `seed ${seed}`);
        const { replica } = one.load();
        assertEquals(
          entriesOf(replica),
          entriesOf(one.replica, (key) => one.core.policy.keeps(key)),
          `seed ${seed}`,
        );
        for (const request of requests) {
          const [loaded, own] = [replica, one.replica].map((side) =>
            side.deduplication.lookup(request, step)
          );
          assertEquals(loaded, own === "abandoned" && loaded ? loaded : own, `seed ${seed}`);
        }
      }
    }
  });

  it("a damaged header is refused or decodes to a valid one", () => {
    const [one, random] = [filled(), seeded(1)];
    one.append([["s\0k", "1"]], ["client", 5, 3], "true");
    const { header: text } = one.write();
    assertEquals(encodeHeader(decodeHeader(text)), text);
    for (let round = 0; round < 2_000; round++) {
      const [at, length, char] = [text.length, 4, 9].map((below) => Math.floor(random() * below));
      const header = decodeHeader(text.slice(0, at) + `'",[].5e-`[char] + text.slice(at + length));
      if (header === undefined) continue;
      const { copy, clients, hasGarbage, ...numbers } = header;
      assert(/^[\w.]*$/.test(copy) && typeof hasGarbage === "boolean");
      assert(
        [...Object.values(numbers), ...clients.values().map(({ oldest }) => oldest)].every(
          Number.isSafeInteger,
        ),
      );
    }
    for (const bad of ["", "1", "[]", '[1,1,"a"]', "[1,1,null]"]) {
      assertEquals(decodeClient(bad), undefined);
    }
  });
});
