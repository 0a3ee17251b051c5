// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { it } from "node:test";
import { RECORD, REQUEST } from "./codec.ts";

it("grants, job records and requests keep the names of earlier releases", () => {
  for (
    const [codec, standard, stored = standard] of [
      [RECORD, { kind: "duty", epoch: 1, token: 2 }, { kind: "duty", reign: 1, token: 2 }],
      [RECORD, { grant: { epoch: 1 }, token: 2 }, { turn: { reign: 1 }, token: 2 }],
      [RECORD, 1_024],
      [RECORD, undefined],
      [REQUEST, { type: "stats", epoch: 1 }, { type: "stats", reign: 1 }],
      [REQUEST, { type: "offer", grant: { epoch: 1 } }, { type: "offer", turn: { reign: 1 } }],
      [REQUEST, { type: "heldLocks", epoch: 1 }],
    ]
  ) {
    assertEquals(JSON.stringify(codec.encode(standard)), JSON.stringify(stored));
    assertEquals(codec.decode(stored), standard);
  }
});
