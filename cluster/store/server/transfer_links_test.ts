// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { settle, VirtualClock } from "../../../tests/support/virtual_clock.ts";
import { TransferLinks } from "./transfer_links.ts";

const linkTo = (links, addr, until) =>
  new Promise((resolve) => links.use(addr, (link) => (resolve(link), until)));

describe("TransferLinks", () => {
  it("keeps a link during its transfers and for 10 s afterwards", async () => {
    const clock = new VirtualClock();
    const links = new TransferLinks(clock, () => undefined);
    const [busy, idle] = [
      await linkTo(links, "a", new Promise(() => {})),
      await linkTo(links, "b"),
    ];
    for (const [ms, isKept] of [[10_000, true], [10_000, true], [10_001, false]]) {
      await clock.advance(ms);
      assertEquals(
        [await linkTo(links, "a") === busy, await linkTo(links, "b") === idle],
        [true, isKept],
      );
    }
  });

  it("counts a link as distant from a round trip of 4 ms, and as nearby below that", async () => {
    const link = await linkTo(new TransferLinks(new VirtualClock(), () => undefined), "a");
    assertEquals([link.isDistant, link.isNearby], [false, false]);
    link.window.pinged(4, 2);
    assertEquals([link.isDistant, link.isNearby], [true, false]);
    link.window.pinged(3.9, 2);
    assertEquals([link.isDistant, link.isNearby], [false, true]);
  });

  it("gives the share of a finished link to the others", async () => {
    const links = new TransferLinks(new VirtualClock(), () => undefined);
    const other = Promise.withResolvers();
    await linkTo(links, "a", other.promise);
    const link = await linkTo(links, "b", new Promise(() => {}));
    for (let round = 0; round < 30; round++) {
      link.window.acknowledged(link.window.sent(1e9, 0), 80);
      link.window.pinged(80, 2);
    }
    link.window.sent(6e6, 0);
    let isSent = false;
    link.whenOpen(() => isSent = true);
    await settle();
    assertEquals(isSent, false);
    other.resolve();
    await settle();
    link.wake();
    await settle();
    assertEquals(isSent, true);
  });
});
