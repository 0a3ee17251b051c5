// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { termsOf, withLogs } from "./_harness_logs.ts";
import { entriesAfter, of, order, sent, Solo } from "./_harness_solo.ts";
import { seeded } from "../../../kit/pure/_harness_seeded.ts";

describe("the append consistency check", () => {
  it("rejects a mismatched previous entry", () => {
    const solo = new Solo({ terms: [2, 2] });
    for (const prev of [[2, 1], [4, 2], [3, 3]] as const) {
      const [reply] = sent(solo.append(4, prev, [4]), "appendReply");
      assertEquals([reply!.rejected, reply!.index], [true, prev[0]]);
    }
    assertEquals(solo.core.status.lastIndex, 3);
  });

  it("truncates only from the first conflict (Figure 7)", () => {
    const table: [terms: number[], prev: [number, number], append: number[], then: number[]][] = [
      [[2, 2], [3, 2], [3], [2, 2, 3]],
      [[2, 2], [2, 2], [3], [2, 3]],
      [[2, 2], [1, 1], [2, 2], [2, 2]],
      [[2, 2], [1, 1], [3, 3], [3, 3]],
      [[2, 2, 2], [1, 1], [2], [2, 2, 2]],
      [[2, 2, 2], [2, 2], [], [2, 2, 2]],
    ];
    for (const [terms, prev, append, then] of table) {
      const cluster = withLogs({ a: terms, b: [] });
      cluster.step("a", {
        type: "message",
        message: {
          type: "append",
          from: "b",
          to: "a",
          term: 3,
          prevIndex: prev[0],
          prevTerm: prev[1],
          commit: 0,
          entries: entriesAfter(prev[0], append),
        },
      });
      assertEquals(termsOf(cluster, "a").slice(1), then);
    }
  });

  it("does not truncate on a shorter duplicate", () => {
    const solo = new Solo();
    solo.append(2, [1, 1], [2, 2, 2]);
    solo.flush();
    const effects = solo.append(2, [1, 1], [2]);
    assertEquals(of(effects, "persist"), []);
    assertEquals(sent(effects, "appendReply")[0]!.index, 2);
    assertEquals(solo.core.status.lastIndex, 4);
  });

  it("responds with the commit index to an append before it", () => {
    const solo = new Solo({ terms: [2, 2, 2], hard: { commit: 3 } });
    const [reply] = sent(solo.append(5, [1, 1], [2]), "appendReply");
    assertEquals([reply!.rejected, reply!.index], [false, 3]);
  });

  it("halts on a conflict at or below the commit index", () => {
    const table: [prev: [number, number], append: number[], halts: boolean][] = [
      [[1, 1], [2, 2], false],
      [[1, 1], [3], true],
      [[1, 1], [2, 3], true],
      [[2, 2], [3], true],
      [[2, 1], [2], true],
      [[3, 1], [4], true],
      [[3, 2], [4], false],
      [[4, 4], [4], false],
    ];
    for (const [prev, append, halts] of table) {
      const solo = new Solo({ terms: [2, 2, 3], hard: { commit: 3 } });
      const { lastIndex } = solo.core.status;
      const effects = solo.append(4, prev, append);
      assertEquals(of(effects, "halt").length, halts ? 1 : 0, `${prev} ${append}`);
      assertEquals(solo.core.status.isHalted, halts);
      if (!halts) continue;
      assertEquals(of(effects, "send"), []);
      assertEquals(solo.core.status.lastIndex, lastIndex);
      assertEquals(order(solo.append(4, [3, 2], [4])), []);
      assertEquals(of(solo.propose("x"), "rejected")[0]!.reason, "halted");
      assertEquals(solo.core.deadline, Infinity);
    }
  });

  it("halts an initial voter on another group's log", () => {
    const effects = new Solo().receive({
      type: "append",
      term: 2,
      prevIndex: 0,
      prevTerm: 0,
      commit: 0,
      entries: entriesAfter(0, [2]),
    });
    assertEquals(of(effects, "halt").length, 1);
  });
});

describe("log backtracking", () => {
  it("hints at the last position that may match", () => {
    const solo = new Solo({ terms: [2, 2, 4, 4, 4] });
    const [reply] = sent(solo.append(6, [9, 3], [6]), "appendReply");
    assertEquals([reply!.index, reply!.hintIndex, reply!.hintTerm], [9, 3, 2]);
    const [short] = sent(solo.append(6, [9, 6], [6]), "appendReply");
    assertEquals([short!.hintIndex, short!.hintTerm], [6, 4]);
  });

  it("skips the leader's entries that cannot match the hint", () => {
    const solo = new Solo({ terms: [2, 2, 2, 5, 5, 5], hard: { term: 5 } });
    const [probe] = sent(solo.lead(), "append");
    assertEquals([probe!.prevIndex, probe!.prevTerm], [7, 5]);
    const effects = solo.receive({
      type: "appendReply",
      term: 6,
      rejected: true,
      index: 7,
      hintIndex: 6,
      hintTerm: 3,
    });
    const [next] = sent(effects, "append");
    assertEquals([next!.prevIndex, next!.prevTerm], [4, 2]);
  });

  it("repairs each log of Figure 7 with at most two rejections", () => {
    const leader = [1, 1, 4, 4, 5, 5, 6, 6, 6];
    const followers: Record<string, number[]> = {
      b: [1, 1, 4, 4, 5, 5, 6, 6],
      c: [1, 1, 4],
      d: [1, 1, 4, 4, 5, 5, 6, 6, 6, 6],
      e: [1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7],
      f: [1, 1, 4, 4, 4, 4],
      g: [1, 1, 2, 2, 2, 3, 3, 3, 3, 3],
    };
    const cluster = withLogs({ a: leader, ...followers });
    const refusals = new Map<string, number>();
    cluster.onSend = (_, m) => {
      if (m.type === "appendReply" && m.rejected) {
        refusals.set(m.from, (refusals.get(m.from) ?? 0) + 1);
      }
    };
    // All but d and e vote for a.
    cluster.elect("a");
    assertEquals(cluster.leader!.id, "a");
    cluster.advance(500);
    for (const id of Object.keys(followers)) {
      assertEquals(termsOf(cluster, id), termsOf(cluster, "a"), id);
      assert((refusals.get(id) ?? 0) <= 2, `${id} refused ${refusals.get(id)} times`);
    }
  });

  it("needs about one probe per term for random logs", () => {
    for (let seed = 1; seed <= 60; seed++) {
      const random = seeded(seed);
      // The logs share a prefix, then use disjoint terms, since each term has one leader.
      const common = Math.floor(random() * 6);
      const draw = (parity: number) => {
        let term = 4 + parity;
        return Array.from(
          { length: common + Math.floor(random() * 25) },
          (_, i) => i < common ? 2 : term += random() < 0.3 ? 2 : 0,
        );
      };
      const [leaderTerms, followerTerms] = [draw(0), draw(1)];
      const cluster = withLogs({ a: leaderTerms, b: followerTerms, c: [] }, seed);
      let refused = 0;
      cluster.onSend = (_, m) => {
        if (m.type === "appendReply" && m.rejected && m.from === "b") refused++;
      };
      cluster.elect("a");
      assertEquals(cluster.leader!.id, "a");
      cluster.advance(300);
      assertEquals(termsOf(cluster, "b"), termsOf(cluster, "a"), `seed ${seed}`);
      const terms = new Set([...leaderTerms, ...followerTerms]).size;
      assert(refused <= terms + 1, `seed ${seed}: ${refused} probes, ${terms} terms`);
    }
  });
});

describe("Leader Append-Only", () => {
  it("makes a leader reject appends in its term", () => {
    const solo = new Solo();
    solo.lead();
    const { lastIndex } = solo.core.status;
    const effects = solo.append(2, [1, 1], [2, 2, 2]);
    assertEquals(order(effects), ["refused"]);
    assertEquals([solo.core.status.role, solo.core.status.lastIndex], ["leader", lastIndex]);
  });
});
