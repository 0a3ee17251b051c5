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

  it("leaves the count to the leader while the window may or may not have ended", () => {
    const { counts, sent, hits } = table();
    hits(1, 0);
    counts.settle(sent.pop(), opened, 0);
    assertEquals([8_900, 9_100, 11_000, 11_200].flatMap((ms) => hits(1, ms)), [2, 0, 0, 1]);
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
