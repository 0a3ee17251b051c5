// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { emptyConfig } from "../core/group/config.ts";
import { Bench } from "./_harness.ts";
import { encodeCommand } from "./command.ts";
import { ForwardedProposals } from "./forwarded_proposals.ts";
import type { Pending } from "./pending.ts";
import { failProposal } from "./proposals.ts";

function setUp() {
  const replies: string[] = [];
  const added: Pending<string>[] = [];
  const view = {
    role: "leader" as "leader" | "follower",
    term: 2,
    leader: "a",
    config: { ...emptyConfig, voters: ["a", "b"] },
  };
  const forwardedProposals = new ForwardedProposals<string>({
    clock: new Bench().clock,
    view,
    add: (pending) => added.push(pending),
    reply: (to, { request, reason }) => replies.push(`${to} ${request} ${reason}`),
    refuse: (reason, detail) => replies.push(`${reason}: ${detail}`),
    maxCommandBytes: 100,
    enqueueTimeoutMs: 50,
    timeoutMs: 100,
  });
  const take = (request: number, { from = "b", bytes = 5 } = {}) =>
    forwardedProposals.take(from, {
      type: "propose",
      request,
      data: encodeCommand(new Uint8Array(bytes), { client: from, sequence: request }),
    });
  return { replies, added, view, forwardedProposals, take };
}

describe("ForwardedProposals", () => {
  it("deduplicates retries of a pending command", () => {
    const { replies, added, take } = setUp();
    take(7);
    take(7);
    take(8);
    take(7, { from: "a" });
    assertEquals(added.length, 3);
    added[0]!.sink.committed(3, "");
    take(7); // a snapshot may have hidden the result
    assertEquals([added.length, replies], [4, []]);
  });

  it("sends one rejection per attempt if the command was not appended", () => {
    const { replies, added, take } = setUp();
    take(7);
    take(7);
    failProposal(added[0]!, "not-proposed", "transferring");
    assertEquals(replies, ["b 7 transferring", "b 7 transferring"]);
    take(7);
    failProposal(added[1]!, "unknown", "timeout");
    assertEquals(replies.length, 2, "it may be in the log");
  });

  it("accepts a retry in a new term, since the entry may have been truncated", () => {
    const { added, view, take } = setUp();
    take(7);
    view.term = 4;
    take(7);
    take(7);
    assertEquals(added.length, 2);
    failProposal(added[0]!, "dropped", "superseded");
    take(7);
    assertEquals(added.length, 2, "the second attempt is in flight");
  });

  it("rejects oversized, sessionless and non-member commands, and all on a follower", () => {
    const { replies, added, view, forwardedProposals, take } = setUp();
    take(1, { bytes: 1_000 });
    take(2, { from: "c" });
    view.role = "follower";
    take(3);
    forwardedProposals.take("b", {
      type: "propose",
      request: 4,
      data: encodeCommand(new Uint8Array(1)),
    });
    assertEquals(replies, [
      "b 1 tooLarge",
      "forwarded: c forwarded a command but is not a member",
      "c 2 notLeader",
      "b 3 notLeader",
      "forwarded: b forwarded a command without a session",
    ]);
    assertEquals(added, []);
  });
});
