// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { currentGrants, fairShare, shareOf, withShare } from "./grants.ts";

const view = {
  excess: 30,
  retentionMs: 100,
  wallMs: 500,
  sessions: [2, 3],
  version: 9,
  session: 2,
};

describe("grants", () => {
  it("outlast their session by the retention, counted from when its end was seen", () => {
    const kept = [{ session: 2, share: 1 }, { session: 4, share: 1, endedMs: 401 }];
    const stored = [...kept, { session: 9, share: 1 }, { session: 5, share: 1, endedMs: 400 }];
    assertEquals(currentGrants(stored, view), [...kept, { session: 9, share: 1, endedMs: 500 }]);
  });

  it("take a session that is newer than the member's state for open, and leave it room", () => {
    const grants = [{ session: 10, share: 9 }, { session: 3, share: 15 }];
    assertEquals([currentGrants(grants, view), fairShare(grants, view)], [grants, 10]);
    assertEquals(fairShare([{ session: 10, share: 99 }], view), 0);
  });

  it("grow only if the whole share fits, and always shrink", () => {
    const grants = [{ session: 3, share: 20 }, { session: 2, share: 4 }];
    assertEquals([11, 10, 3].map((share) => shareOf(withShare(grants, view, share), 2)), [
      4,
      10,
      3,
    ]);
    assertEquals(withShare(grants, view, 0), [grants[0]]);
    assertEquals(shareOf(withShare(grants, { ...view, excess: 5 }, 3), 2), 3);
  });

  it("ignore what is no grant", () => {
    const odd = [
      null,
      1,
      { session: "2", share: 1 },
      { session: 2, share: 0 },
      { session: 2, share: 0.5 },
    ];
    for (const stored of [undefined, "x", {}, odd]) assertEquals(currentGrants(stored, view), []);
  });
});
