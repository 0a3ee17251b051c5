// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { ABSENT, operation } from "../../../cluster/store/core/operation.ts";
import { evaluateCount } from "../../../cluster/store/core/leader/window_count.ts";
import { LocalCounts } from "./local_counts.ts";

const windowMs = 10_000;

function table() {
  const sent = [];
  const counts = new LocalCounts({ limit: 100, windowMs, send: (batch) => sent.push(batch) });
  counts.setShare(4, 0);
  const hits = (count, nowMs) =>
    Array.from({ length: count }, () => counts.hit("ada", nowMs, nowMs, false)?.totalHits ?? 0);
  return { counts, sent, hits };
}

const opened = { endMs: windowMs, remainingMs: windowMs, count: 1, isCounted: true };

/** A table whose leader has confirmed a window at time 0. */
function open(window = {}) {
  const made = table();
  made.hits(1, 0);
  made.counts.settle(made.sent.pop(), { ...opened, ...window }, 0);
  return made;
}

/** Clients 0, 1, … with a share of 20, whose windows the leader has confirmed at time 0. */
function crowd(size) {
  const { counts, sent } = table();
  counts.setShare(20, 0);
  const hits = (client, count, nowMs) => {
    for (let i = 0; i < count; i++) counts.hit(`${client}`, nowMs, nowMs, false);
  };
  for (let i = 0; i < size; i++) hits(i, 1, 0);
  for (const batch of sent.splice(0)) counts.settle(batch, opened, 0);
  return { counts, hits, taken: () => sent.splice(0).map(({ key, hits }) => `${key}:${hits}`) };
}

describe("LocalCounts", () => {
  it("sends all clients that have used half of the share when one has used three quarters", () => {
    const { counts, hits, taken } = crowd(5);
    [9, 10, 10, 10, 14].forEach((count, client) => hits(client, count, 100));
    counts.takeBack("2", 100);
    counts.delete("3");
    assertEquals(taken(), []);
    hits(4, 1, 100);
    assertEquals(taken(), ["1:10", "4:15"]);
    hits(0, 1, 100);
    hits(4, 5, 100);
    assertEquals(taken(), []);
    counts.sweep(1_000);
    assertEquals(taken(), ["0:10"]);
  });

  it("leaves a fast client half of the share for the round trip", () => {
    const { hits, taken } = crowd(1);
    hits(0, 10, 99);
    assertEquals(taken(), ["0:10"]);
  });

  it("lowers the leader's last count by one for a hit that was sent and taken back", () => {
    const { counts, hits } = open({ count: 50 });
    assertEquals([counts.takeBack("ada", 0), hits(1, 0)], [false, [50]]);
  });

  it("lets at most 256 clients wait", () => {
    const { hits, taken } = crowd(300);
    for (let client = 0; client < 300; client++) hits(client, 10, 100);
    assertEquals(taken().length, 256);
  });

  it("stays bounded under a million clients, and evicts none whose window is open", () => {
    const { counts, sent, hits } = table();
    hits(4, 0);
    for (let i = 0; i < 1_000_000; i++) counts.hit(`${i}`, 0, 0, false);
    assert(counts.size < 65_536 && sent.length === counts.size);
    assertEquals(hits(1, 0), [0]);
    for (const batch of sent.splice(0)) counts.settle(batch, opened, 1);
    counts.sweep(1.2 * windowMs);
    assertEquals(counts.size, 0);
    assertEquals(counts.hit("new", 0, 0, false).totalHits, 1);
  });

  it("never sends a failed batch again, and charges it to the share for a window", () => {
    const { counts, sent, hits } = table();
    hits(1, 0);
    counts.settle(sent.pop(), opened, 0);
    hits(2, 0);
    counts.settle(sent.pop(), undefined, 1);
    assertEquals(hits(3, 1), [2, 3, 0]);
    assertEquals(sent.map(({ hits }) => hits), [1]);
    assertEquals(hits(5, 1.2 * windowMs), [1, 2, 3, 4, 0]);
  });

  it("goes by the wall clock near a window's end, and charges the hits in doubt to the share", () => {
    const { counts, sent, hits } = table();
    hits(1, 0);
    counts.settle(sent.pop(), opened, 0);
    assertEquals([8_900, 9_100, 9_999].flatMap((ms) => hits(1, ms)), [2, 3, 4]);
    assertEquals([sent.length, counts.used(9_999)], [0, 3]);
    assertEquals(hits(2, 10_000), [1, 0]);
    assertEquals(sent.map(({ hits, name }) => [hits, name]), [[1, [20_000, true]]]);
  });

  it("frees the share of hits that precede the open window", () => {
    for (const [remainingMs, used] of [[windowMs, 0], [9_200, 0], [9_100, 1], [100, 1]]) {
      const { counts, sent, hits } = table();
      hits(1, 0);
      counts.settle(sent.pop(), opened, 0);
      hits(1, 9_500);
      hits(1, 10_500);
      counts.settle(sent.pop(), { ...opened, endMs: 10_500 + remainingMs, remainingMs }, 10_500);
      assertEquals(counts.used(10_500), used, `${remainingMs} ms`);
    }
  });

  it("leaves the end of a window to the leader at the limit, the share, or with older lost hits", () => {
    const atLimit = table();
    atLimit.hits(1, 0);
    atLimit.counts.settle(atLimit.sent.pop(), { ...opened, count: 99 }, 0);
    assertEquals([9_100, 9_200, 11_000].flatMap((ms) => atLimit.hits(1, ms)), [100, 0, 0]);
    const { counts, sent, hits } = table();
    hits(1, 0);
    counts.settle(sent.pop(), opened, 0);
    assertEquals(hits(5, 9_100), [2, 3, 4, 5, 0]);
    const failed = table();
    failed.hits(1, 0);
    failed.counts.settle(failed.sent.pop(), opened, 0);
    failed.hits(2, 0);
    failed.counts.settle(failed.sent.pop(), undefined, 1);
    assertEquals(failed.hits(1, 9_100), [0]);
  });

  it("gives no new share for hits that a late response cannot place in a window", () => {
    const { counts, sent, hits } = table();
    hits(1, 0);
    hits(3, 0.5 * windowMs);
    counts.settle(sent.pop(), { ...opened, remainingMs: 0.1 * windowMs }, 0.5 * windowMs);
    assertEquals(hits(2, 0.7 * windowMs), [1, 0]);
  });

  it("passes the request that reaches the limit, and refuses the next with a recent count", () => {
    const { hits } = open({ count: 98 });
    assertEquals([...hits(3, 0), ...hits(1, 1_999), ...hits(1, 2_000)], [99, 100, 101, 102, 0]);
    assertEquals(open({ count: 99 }).hits(2, 5_000), [100, 0]);
  });

  it("sends the hits of a refused client once a second, or when the share is given up", () => {
    const { counts, sent, hits } = open({ count: 100 });
    hits(5, 999);
    counts.setShare(1, 999);
    assertEquals([sent.length, counts.used(999)], [0, 0]);
    hits(1, 1_000);
    counts.settle(sent[0], { ...opened, count: 106, remainingMs: 9_000 }, 1_000);
    hits(2, 1_001);
    counts.setShare(0, 1_001);
    assertEquals(sent.map(({ hits }) => hits), [6, 2]);
  });

  it("takes back an unsent hit itself, and corrects the count that a decrement overtakes", () => {
    const { counts, sent, hits } = open();
    hits(1, 0);
    assertEquals([counts.unsent("ada", windowMs), counts.unsent("ada", 1)], [1, 0]);
    assertEquals(["bob", "ada", "ada"].map((key) => counts.takeBack(key, 0)), [false, true, false]);
    assertEquals(hits(2, 0), [1, 2]);
    assertEquals(counts.takeBack("ada", 0), false);
    counts.settle(sent.pop(), { ...opened, count: 2 }, 0);
    assertEquals(hits(1, 0), [2]);
    assertEquals(counts.takeBack("ada", 9_500), false, "the window may have ended");
  });

  it("keeps a client until its window and its lost hits have ended", () => {
    const { counts, sent, hits } = open();
    hits(2, 5_000);
    counts.sweep(5_000);
    counts.settle(sent.pop(), undefined, 5_000);
    hits(1, 5_000);
    const states = [6_000, 12_000, 16_200].map((
      ms,
    ) => (counts.sweep(ms), [counts.size, counts.used(ms)]));
    assertEquals(states, [[1, 3], [1, 2], [0, 0]]);
    const idle = open().counts;
    assertEquals([11_000, 11_200].map((ms) => (idle.sweep(ms), idle.size)), [1, 0]);
  });

  it("keeps the hits that follow a batch if both are in its window", () => {
    const { counts, sent, hits } = table();
    hits(2, 0);
    counts.settle(sent.pop(), opened, 0);
    assertEquals(counts.unsent("ada", windowMs), 1);
  });

  it("has the caller check a client at its limit again if the leader does not respond", () => {
    for (const isAtLimit of [true, false]) {
      const { counts, sent } = table();
      assertEquals(counts.hit("ada", 0, 0, isAtLimit) === undefined, isAtLimit);
      counts.settle(sent.pop(), undefined, 1);
      assertEquals(counts.has("ada"), !isAtLimit);
    }
  });

  it("does not extend a window that no leader has confirmed", () => {
    const { hits } = table();
    assertEquals([...hits(2, 0), ...hits(1, windowMs)], [1, 2, 0]);
  });
});

describe("the operation count", () => {
  const open = { ...ABSENT, text: "5", expiresAtMs: 15_000 };
  function counted(old, name, wallMs) {
    const { result } = evaluateCount(operation("count", "k", name, 2, windowMs), old, wallMs);
    const window = JSON.parse(result ?? '"invalid"');
    return window?.endMs === undefined ? window : [window.endMs, window.count];
  }

  it("adds only to the window that it names", () => {
    assertEquals(counted(open, "[15000,false]", 6_000), [15_000, 7]);
    assertEquals(counted(open, "[14000,false]", 6_000), [15_000, 5]);
    assertEquals(counted(open, "[15000,false]", 15_000), null);
    assertEquals(counted(ABSENT, "[15000,false]", 6_000), null);
  });

  it("adds a proposal only to a window that began before its first hit", () => {
    assertEquals(counted(open, "[15001,true]", 6_000), [15_000, 7]);
    assertEquals(counted(open, "[14999,true]", 6_000), [15_000, 5]);
    assertEquals(counted(ABSENT, "[15500,true]", 6_000), [15_500, 2]);
    assertEquals(counted(ABSENT, "[14000,true]", 6_000), [16_000, 0]);
    assertEquals(counted(ABSENT, "[99000,true]", 6_000), [16_000, 2]);
  });

  it("writes only to open a window or to add hits", () => {
    const writes = (old, name, hits) =>
      evaluateCount(operation("count", "k", name, hits, windowMs), old, 6_000).writes.length;
    assertEquals(
      [
        writes(ABSENT, "[16000,true]", 0),
        writes(open, "[15000,false]", 1),
        writes(open, "[15000,false]", 0),
        writes(open, "[14000,false]", 1),
      ],
      [1, 1, 0, 0],
    );
    const endless = operation("count", "k", "[1,true]", 1, 0);
    assertEquals(evaluateCount(endless, ABSENT, 0).result, null);
  });

  it("refuses a malformed name, and an entry that is no counter", () => {
    for (const name of [null, "", "[", "[1e400,true]"]) {
      assertEquals(counted(open, name, 0), "invalid");
    }
    assertEquals(counted({ ...open, text: "{}" }, "[1,true]", 0), "invalid");
    assertEquals(counted({ ...open, expiresAtMs: Infinity }, "[1,true]", 0), "invalid");
  });
});
