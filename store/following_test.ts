import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Commits } from "./commits.ts";
import { Copies } from "./copies.ts";
import type { Answer } from "./core/change.ts";
import { packReply, unpackReply } from "./core/messages.ts";
import { Reign } from "./core/reign.ts";
import { Following } from "./following.ts";

/** What the leader a wants after b's answer. Its table 7 has b behind; b has all entries, and another table. */
function wanted(number: number, place: "synced" | "behind", isCarried = true) {
  const [leader, to] = ["a~1#1", "b~1#3"];
  const [own, copies] = [new Copies(), new Copies()];
  own.apply(["make", 0, leader, 2, true]);
  copies.apply(["make", 0, to, 2, true]);
  const following = new Following({
    copies,
    commits: new Commits(() => Promise.resolve(), queueMicrotask),
    member: () => "b~1",
    record: () => ({
      number,
      stored: 2,
      synced: [],
      behind: [],
      [place]: [{ member: "b~1", added: 3 }],
    }),
    isCarried: () => isCarried,
    isFull: () => false,
  });
  following.keep(0);
  const table = { number: 7, leader, reign: 5, synced: [leader], behind: [to], down: [], floor: 1 };
  const reign = new Reign(own.get(0)!.copy, table, 0, 1_000);
  const message = reign.messageFor(to, 0);
  const answer = unpackReply(packReply(following.follow(0, message))) as Answer;
  return reign.answered(message, answer, 0).map(({ type }) => type);
}

describe("a copy that has caught up", () => {
  it("is promoted once the application has its own data", () => {
    assertEquals([wanted(7, "behind", false), wanted(7, "behind")], [[], ["promote"]]);
  });

  it("is not promoted while its member has not heard that it fell behind", () => {
    assertEquals(wanted(6, "synced"), []);
  });

  it("is not promoted by what the application copied for an older table", () => {
    assertEquals([wanted(4, "behind"), wanted(6, "behind")], [[], []]);
  });
});
