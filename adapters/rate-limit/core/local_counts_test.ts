// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { ABSENT, operation } from "../../../store/core/operation.ts";
import { evaluateCount } from "../../../store/core/window_count.ts";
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

describe("LocalCounts", () => {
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

  it("refuses a malformed name, and an entry that is no counter", () => {
    for (const name of [null, "", "[", "[1e400,true]"]) {
      assertEquals(counted(open, name, 0), "invalid");
    }
    assertEquals(counted({ ...open, text: "{}" }, "[1,true]", 0), "invalid");
    assertEquals(counted({ ...open, expiresAtMs: Infinity }, "[1,true]", 0), "invalid");
  });
});
