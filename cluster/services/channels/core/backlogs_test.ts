// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assertEquals } from "@std/assert";
import { Backlog, Backlogs } from "./backlogs.ts";
import { Inboxes } from "../engine/inboxes.ts";

const MIB = 1024 * 1024;
const large = { channel: "news", text: "x".repeat(MIB - 64) };

function fill(all, backlogs, count) {
  for (let i = 0; i < count; i++) {
    const shared = all.share(large);
    for (const backlog of backlogs) backlog.push(shared);
    all.trim();
  }
}

describe("backlogs", () => {
  it("count a message once, until the last of them releases it", () => {
    const all = new Backlogs();
    const [a, b] = [new Backlog(all), new Backlog(all)];
    fill(all, [a, b], 1);
    assertEquals([all.bytes, a.bytes, b.bytes], [MIB + 16, MIB, MIB]);
    a.shift();
    assertEquals([all.bytes, a.bytes], [MIB + 8, 0]);
    b.close();
    assertEquals([all.bytes, all.open.size], [0, 1]);
  });

  it("lose in the order of their oldest messages, whatever their size", () => {
    const [all, lost] = [new Backlogs(), []];
    const open = (name) => new Backlog(all, () => lost.push(name));
    const [_idle, quick] = [open("idle"), open("quick")];
    const stuck = Array.from({ length: 22 }, (_, i) => open(i));
    stuck[21].pushGap();
    stuck[21].pushGap();
    for (const backlog of stuck.toReversed()) fill(all, [backlog], 5);
    fill(all, [quick], 17);
    assertEquals(lost, []);
    fill(all, [quick], 3);
    assertEquals([lost, quick.size], [[21, 20], 20]);
  });

  it("report no loss to one that an earlier report has closed", () => {
    const [all, lost] = [new Backlogs(), []];
    const stuck = Array.from({ length: 64 }, (_, i) =>
      new Backlog(all, () => {
        lost.push(i);
        stuck[1].close();
      }));
    for (const backlog of stuck) fill(all, [backlog], 2);
    assertEquals(lost, [0, 2, 3, 4]);
  });

  it("of clients share their messages and their limit", () => {
    const inboxes = new Inboxes();
    const subscribed = (channel) => {
      const inbox = inboxes.open();
      inboxes.set(inbox, channel, 1);
      return inbox;
    };
    const stuck = [..."abcd"].map(subscribed);
    const quick = Array(100).fill("e").map(subscribed);
    for (const channel of "abcde") inboxes.deliver(Array(26).fill({ ...large, channel }));
    const hasGap = (inbox) => inbox.take()[0] === null;
    assertEquals([stuck.map(hasGap), quick.some(hasGap)], [[true, false, false, false], false]);
  });
});
