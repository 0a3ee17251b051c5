// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { noLease } from "./_harness_logs.ts";
import { bytesOf } from "./_harness.ts";
import { of, Solo } from "./_harness_solo.ts";
import type { Message } from "../message.ts";
import { seeded } from "../../../kit/pure/_harness_seeded.ts";

describe("message validation", () => {
  const entry = { index: 2, term: 2, kind: "command" as const, data: bytesOf("x") };
  const append = {
    type: "append",
    from: "b",
    to: "a",
    term: 2,
    prevIndex: 1,
    prevTerm: 1,
    commit: 0,
    entries: [entry],
  } as const;
  const table: [string, unknown][] = [
    ["a wrong receiver", { ...append, to: "c" }],
    ["the local ID as sender", { ...append, from: "a" }],
    ["an empty sender", { ...append, from: "" }],
    ["a fractional term", { ...append, term: 2.5 }],
    ["term 0", { ...append, term: 0 }],
    ["a term that cannot be incremented", { ...append, term: Number.MAX_SAFE_INTEGER }],
    ["an index gap", { ...append, entries: [{ ...entry, index: 3 }] }],
    ["entries out of order", { ...append, entries: [entry, entry] }],
    ["decreasing terms", { ...append, entries: [entry, { ...entry, index: 3, term: 1 }] }],
    ["an entry term below prevTerm", { ...append, prevTerm: 2, entries: [{ ...entry, term: 1 }] }],
    ["an entry term above the message's", { ...append, entries: [{ ...entry, term: 3 }] }],
    ["a prevTerm above the message's term", { ...append, prevTerm: 3 }],
    ["a prevTerm at index 0", { ...append, prevIndex: 0 }],
    ["an unknown kind", { ...append, entries: [{ ...entry, kind: "other" }] }],
    ["a no-op with data", { ...append, entries: [{ ...entry, kind: "noop" }] }],
    ["a malformed configuration", { ...append, entries: [{ ...entry, kind: "config" }] }],
    ["data that is not bytes", { ...append, entries: [{ ...entry, data: "x" }] }],
    ["a null entry", { ...append, entries: [null] }],
    ["a missing entry list", { ...append, entries: undefined }],
    ["a negative commit", { ...append, commit: -1 }],
    ["NaN", { ...append, prevIndex: NaN }],
    ["an index that cannot be incremented", { ...append, prevIndex: Number.MAX_SAFE_INTEGER }],
    ["an unknown type", { ...append, type: "other" }],
    ["a fractional commit index in a heartbeat", {
      type: "heartbeat",
      from: "b",
      to: "a",
      term: 2,
      commit: 0.5,
      round: 0,
    }],
    ["a heartbeat beyond the log", {
      type: "heartbeat",
      from: "b",
      to: "a",
      term: 1,
      commit: 99,
      round: 0,
    }],
    ["a vote without flags", {
      type: "vote",
      from: "b",
      to: "a",
      term: 2,
      lastIndex: 1,
      lastTerm: 1,
    }],
    ["a read with a term", { type: "readIndex", from: "b", to: "a", term: 1, read: 1 }],
    ["a snapshot passed as an ordinary message", {
      type: "snapshot",
      from: "b",
      to: "a",
      term: 2,
      meta: null,
    }],
  ];
  for (const [what, message] of table) {
    it(`rejects ${what} without changing state`, () => {
      const solo = new Solo();
      const before = { ...solo.core.status, leader: undefined };
      const effects = solo.step({ type: "message", message: message as Message });
      assertEquals(of(effects, "refused").length, 1);
      assertEquals({ ...solo.core.status, leader: undefined }, before);
    });
  }

  it("rejects an acknowledgement beyond the log", () => {
    const solo = new Solo();
    solo.lead();
    solo.flush();
    const effects = solo.acknowledge("b", 99);
    assertEquals(of(effects, "refused").length, 1);
    assertEquals([solo.core.status.commitIndex, solo.core.status.progress[0]!.match], [1, 0]);
  });

  it("ignores responses from non-members", () => {
    const solo = new Solo();
    solo.step({ type: "campaign" });
    for (const from of ["x", "y"]) {
      solo.receive({ type: "voteReply", from, term: 2, preVote: true, granted: true });
    }
    assertEquals(solo.core.status.role, "preCandidate");
    const leader = new Solo();
    leader.lead();
    leader.flush();
    leader.acknowledge("x");
    assertEquals(leader.core.status.commitIndex, 1);
  });

  it("fails no assertion on well-formed messages that no correct peer would send", () => {
    for (let seed = 1; seed <= 100; seed++) {
      const random = seeded(seed);
      const pick = (...all) => all[Math.floor(random() * all.length)];
      const near = (value) => Math.max(0, value + pick(-2, -1, 0, 0, 0, 0, 0, 1));
      const solo = new Solo({ options: noLease });
      if (seed % 2 === 0) solo.lead();
      for (let step = 0; step < 200; step++) {
        const { term, lastIndex, lastTerm, commitIndex, config } = solo.core.status;
        const [index, commit, round] = [near(lastIndex), near(commitIndex), pick(0, 1, 2)];
        const entries = [1, 2].map((n) => ({ ...entry, index: index + n, term: near(term) }));
        const meta = {
          index: pick(index, index + 3, Number.MAX_SAFE_INTEGER),
          term: near(term),
          config,
          configIndex: 1,
          id: "s",
        };
        const message = {
          from: pick("b", "c"),
          to: "a",
          term: near(term),
          ...pick(
            { type: "append", prevIndex: index, prevTerm: near(lastTerm), commit, entries },
            {
              type: "appendReply",
              rejected: pick(true, false),
              index,
              hintIndex: commit,
              hintTerm: near(term),
            },
            { type: pick("heartbeat", "heartbeatReply", "timeoutNow"), commit, round },
            {
              type: "vote",
              lastIndex: index,
              lastTerm,
              preVote: pick(true, false),
              transfer: true,
            },
            { type: "voteReply", preVote: pick(true, false), granted: true },
            { type: "snapshot", meta },
          ),
        };
        try {
          solo.step({
            type: message.type === "snapshot" ? "snapshotReceived" : "message",
            message,
          });
          solo.step(
            pick(
              { type: "campaign" },
              { type: "propose", proposal: step, commands: [entry.data, entry.data] },
              { type: "readIndex", read: step },
              { type: pick("applied", "restored"), index: commitIndex },
            ),
          );
          if (random() < 0.5) solo.flush();
        } catch (cause) {
          throw new Error(`seed ${seed}, step ${step}`, { cause });
        }
      }
    }
  });

  it("never throws on random input", () => {
    const random = seeded(7);
    const values = [0, 1, 2, -1, 0.5, NaN, 2 ** 53, "a", "b", "", null, undefined, true, [], {}];
    const pick = () => values[Math.floor(random() * values.length)];
    const types = ["append", "appendReply", "heartbeat", "heartbeatReply", "vote", "voteReply"];
    types.push("timeoutNow", "snapshot", "readIndex", "readIndexReply", "x");
    const fields = ["term", "prevIndex", "prevTerm", "commit", "entries", "rejected", "index"];
    fields.push("hintIndex", "hintTerm", "round", "lastIndex", "lastTerm", "preVote", "transfer");
    fields.push("granted", "meta", "read");
    const solo = new Solo({ options: noLease });
    for (let i = 0; i < 5000; i++) {
      const message: Record<string, unknown> = { from: "b", to: "a", term: 1 };
      message["type"] = types[Math.floor(random() * types.length)];
      for (const field of fields) if (random() < 0.7) message[field] = pick();
      const input = message["type"] === "snapshot" ? "snapshotReceived" : "message";
      solo.step({ type: input, message: message as never });
      const { commitIndex, lastIndex } = solo.core.status;
      assert(commitIndex <= lastIndex && lastIndex < 1000);
    }
  });
});
