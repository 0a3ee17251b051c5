// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Partition } from "./_harness.ts";
import { decodeCommand, KEYED, KEYLESS } from "./commands.ts";

for (const failsOver of [false, true]) {
  const crashed = (ids, attempts, crashes, policy = {}) => {
    const q = new Partition(policy, failsOver);
    q.add(ids, { attempts });
    for (let i = 0; i < crashes; i++) q.crash(q.claim(100, "ordinary"));
    return q;
  };
  const claims = (q) => ["ordinary", "suspect", "alone"].map((scope) => q.claim(1, scope));

  describe(`a crash, ${failsOver ? "with a failover after each command" : "at one leader"}`, () => {
    it("isolates a task more each time, also across a release and a backoff", () => {
      for (const id of ["x", "a1"]) {
        const q = new Partition({}, failsOver);
        q.add(id, { attempts: 4, backoffMs: 10 });
        for (const [crashes, scope] of [0, 0, 1, 2].entries()) {
          const expected = ["", "", ""].with(scope, id + "'".repeat(crashes));
          assertEquals(claims(q), expected);
          q.end(id, "released");
          assertEquals(claims(q), expected);
          q.crash();
          q.step.wallMs += 100;
        }
        assertEquals(q.index.counts.failed, 1);
        q.run({ type: "retry", name: q.index.oldestFailed.name });
        assertEquals(claims(q), [id, "", ""]);
      }
    });

    it("returns a last attempt that did not run alone, unless it is the only one", () => {
      const q = crashed("x", 2, 0);
      q.end(q.claim(), "failed", "no");
      q.add("once");
      q.crash(q.claim());
      assertEquals([claims(q), q.index.counts.failed], [["", "", "x'"], 1]);
    });

    it("is forgotten after an ordinary failure or a replacement", () => {
      const q = crashed("x y z", 5, 2);
      q.claim(2);
      q.end("x", "failed", "no");
      q.add("y z", { onDuplicate: "replace", attempts: 2 });
      q.crash();
      assertEquals(q.claim(9, "ordinary"), "x''' y z");
    });

    it("shows suspects in the backlog, and gives them to older workers", () => {
      const q = crashed("a1", 2, 1);
      assertEquals(q.index.backlog, [1, 1_000, 0, KEYED, "only"]);
      q.add("x y a2");
      assertEquals(q.index.backlog, [2, 1_000, 0, KEYLESS, "also"]);
      q.record.paused = true;
      assertEquals([claims(q), q.index.backlog], [["", "", ""], [0, 0]]);
      q.record.paused = false;
      assertEquals(q.claim(), "a1' x y");
    });

    it("lets the other tasks of a key run beside one of its suspects", () => {
      for (const ordered of [undefined, false]) {
        const q = crashed("a1 a2", 5, 2, { concurrency: 2, ordered });
        q.add("a3 a4");
        assertEquals([claims(q), q.claim(9, "ordinary")], [["", "a1''", ""], "a3"]);
        q.end("a1", "done");
        assertEquals(claims(q), ["", "a2''", ""]);
      }
    });
  });
}

it("refuses a claim with an unknown scope", () => {
  const claim = { type: "claim", queue: "q", session: 1, id: 1, limit: 1 };
  for (const scope of ["all", null, 1, ["alone"]]) {
    assertEquals(decodeCommand(JSON.stringify({ ...claim, scope })), undefined);
  }
});
