import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Commits } from "./commits.ts";
import { Copies } from "./copies.ts";
import { Following } from "./following.ts";

describe("Following", () => {
  it("does not vouch for the application's data to a leader that its table does not know yet", () => {
    const copies = new Copies();
    const to = "b~1#3";
    copies.apply(["make", 0, to, 2, true]);
    const following = new Following({
      copies,
      commits: new Commits(() => Promise.resolve(), queueMicrotask),
      member: () => "b~1",
      record: () => ({ number: 5, stored: 2, synced: [], behind: [{ member: "b~1", added: 3 }] }),
      isCarried: () => true,
      isFull: () => false,
    });
    const waits = (reign: number) => {
      const empty = { before: { position: 0, reign: 0 }, changes: [], confirmed: 0 };
      const answer = following.follow(0, { type: "append", to, synced: false, reign, ...empty });
      assert(answer.type === "has");
      return answer.waits === true;
    };
    assertEquals([waits(5), waits(6)], [false, true]);
  });
});
