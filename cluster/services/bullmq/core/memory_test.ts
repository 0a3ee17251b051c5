// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { memoryAt, newJob, TestPartition } from "./_harness.ts";
import { FAILURE } from "./failures.ts";
import { SHORTENED } from "./memory.ts";
import { encodeBody } from "./records.ts";

const LONG = "x".repeat(5_000);
const NOT_STORED = '"[not stored: memory budget full]"';
const withOptions = (opts, more) => ({ body: encodeBody("job", opts, "{}"), ...more });
const iteration = (nowMs) => ({ dueMs: 0, nowMs, data: "{}", opts: {} });
const claim = (partition, retention = {}) => partition.claim("t", { retention });
const fieldsOf = (partition, id) => partition.run("job", id, false).fields;

/** A partition with one active job, and one that waits. */
function activeAt(share) {
  const partition = new TestPartition();
  partition.add(2);
  partition.claim();
  partition.now.memory = memoryAt(share);
  return partition;
}

describe("a BullMQ job on a full member", () => {
  it("keeps less of its failures as the member fills, and says so", () => {
    const cut = (length) => `${"x".repeat(length)} ${SHORTENED}`;
    const attempt = {
      id: "1",
      token: "t",
      nowMs: 1_000,
      failedReason: LONG,
      stacktrace: JSON.stringify(["earlier", LONG]),
    };
    const failed = { state: "failed", text: LONG, retention: {}, maxAttempts: 1, maxPoints: 0 };
    const endings = [
      ["finish", attempt, failed, null],
      ["postpone", attempt, 5, true, null],
      ["retryNow", attempt, false],
    ];
    for (
      const [share, ...expected] of [
        [0.99, LONG, ["earlier", LONG]],
        [1, cut(200), [cut(400)]],
        [1.19, cut(200), [cut(400)]],
        [1.2, cut(60), [SHORTENED]],
      ]
    ) {
      for (const ending of endings) {
        const partition = activeAt(share);
        partition.run(...ending);
        const { failedReason, stacktrace } = fieldsOf(partition, "1");
        assertEquals([failedReason, JSON.parse(stacktrace)], expected, `${share} ${ending[0]}`);
      }
    }
  });

  it("keeps short failures whole, and survives traces that are no JSON", () => {
    const partition = activeAt(1);
    const fail = (failedReason, stacktrace) => {
      partition.run("retryNow", { id: "1", token: "t", nowMs: 0, failedReason, stacktrace }, true);
      const { fields } = partition.claim().job;
      return [fields.failedReason, fields.stacktrace];
    };
    assertEquals(fail("503", '["a","b"]'), ["503", '["a","b"]']);
    assertEquals([232, 233].map((length) => fail("x".repeat(length))[0].endsWith("]")), [
      false,
      true,
    ]);
    const [reason, traces] = fail(`x${"😀".repeat(300)}`, LONG);
    assertEquals([reason.isWellFormed(), JSON.parse(traces)], [true, [SHORTENED]]);
    assertEquals(fail(reason, traces), [reason, traces]);
  });

  it("keeps the start of its log, and then one marker", () => {
    for (const [share, rows] of [[1, 10], [1.2, 0]]) {
      const partition = activeAt(share);
      const counts = Array.from({ length: 13 }, () => partition.run("addLog", "1", LONG, 0));
      assertEquals(counts.at(-1), rows + 1);
      assertEquals(partition.run("logs", "1", 0, -1, true).logs, [
        ...Array(rows).fill(`${"x".repeat(200)} ${SHORTENED}`),
        SHORTENED,
      ]);
    }
  });

  it("loses a large result only at 145 %, and still completes and tells its listeners", () => {
    const result = JSON.stringify(LONG);
    for (
      const [share, text, stored] of [
        [1.44, result, result],
        [1.45, result, NOT_STORED],
        [2, "1", "1"],
      ]
    ) {
      const partition = activeAt(share);
      assertEquals(
        [partition.run("setProgress", "1", text), partition.finish("1", { text })],
        [null, null],
      );
      const { returnvalue, progress } = fieldsOf(partition, "1");
      assertEquals([returnvalue, progress, partition.ids("completed")], [stored, stored, ["1"]]);
      assertEquals(partition.events().at(-1)[1][5], text);
    }
  });

  it("grows only while it is active, up to 145 %, and counts bytes", () => {
    const grow = (partition, id) => [
      partition.run("setData", id, "品品"),
      partition.run("setProgress", id, JSON.stringify(LONG)),
      partition.run("setProgress", id, "50"),
    ];
    assertEquals(grow(activeAt(1.44), "1"), [null, null, null]);
    assertEquals(grow(activeAt(1.45), "1"), [FAILURE.full, null, null]);
    assertEquals(grow(activeAt(1), "2"), [FAILURE.full, FAILURE.full, null]);
  });
});

describe("a BullMQ queue on a full member", () => {
  it("from 120 % yields only the jobs that remove themselves, and those of schedulers", () => {
    const partition = new TestPartition();
    partition.add(1_500);
    partition.add(1, withOptions({ removeOnComplete: true }, { id: "own" }));
    partition.add(1, withOptions({ removeOnComplete: false }, { id: "never" }));
    partition.add(1, withOptions({ removeOnComplete: { age: 5 } }, { id: "low", priority: 2 }));
    partition.add(1, { id: "repeat:lookalike", body: "no JSON" });
    const [scheduled] = partition.run("upsertScheduler", "s", { every: 1e6 }, iteration(1_000));
    partition.now.memory = memoryAt(1.19);
    assertEquals(claim(partition).id, "1");
    partition.now.memory = memoryAt(1.2);
    const claims = Array.from({ length: 5 }, () => claim(partition));
    assertEquals(claims.map(({ id, limitedMs }) => id ?? limitedMs), [
      scheduled,
      1,
      "own",
      "low",
      1_000,
    ]);
    // A job that returns to the front is found again.
    partition.run("giveBack", { id: "own", token: "t", nowMs: 1_000 });
    assertEquals(claim(partition).id, "own");
    partition.run("continueScheduler", "s", scheduled, iteration(1_000));
    partition.run("giveBack", { id: scheduled, token: "t", nowMs: 1_000 });
    assertEquals(claim(partition).id, scheduled);
    assertEquals(claim(partition, { completed: { count: 0 } }).id, "2");
  });

  it("looks at one job even in a step that is full", () => {
    const partition = new TestPartition();
    partition.add(1, withOptions({ removeOnComplete: true }));
    partition.add(1_002, { delay: 1 });
    partition.advance(1);
    partition.now.memory = memoryAt(1.2);
    assertEquals(claim(partition).id, "1");
  });

  it("that is small runs all its jobs up to 145 %", () => {
    const partition = new TestPartition();
    partition.batch([["addJobs", "small", [newJob(), newJob()]]]);
    const claims = [1.44, 1.45].map((share) => {
      partition.now.memory = memoryAt(share);
      const request = { token: "t", nowMs: 1_000, lockMs: 1, retention: {} };
      return partition.batch([["claim", "small", request]])[0][0];
    });
    assertEquals([claims[0].id, claims[1]], ["1", { limitedMs: 1_000 }]);
  });

  it("from 135 % yields one job a second while they fail", () => {
    const partition = new TestPartition();
    partition.add(9, withOptions({ removeOnComplete: true }));
    const fail = () => partition.finish(claim(partition).id, { state: "failed" });
    partition.now.memory = memoryAt(1.34);
    fail();
    partition.now.memory = memoryAt(1.35);
    fail();
    partition.advance(999);
    assertEquals(claim(partition), { limitedMs: 1 });
    partition.advance(1);
    assertEquals([claim(partition).id, claim(partition)], ["3", { limitedMs: 1_000 }]);
    partition.finish("3", { retention: { count: 0 } });
    assertEquals([claim(partition).id, claim(partition).id], ["4", "5"]);
    partition.run("retryNow", { id: "4", token: "t", nowMs: 1_000 }, false);
    assertEquals(claim(partition), { limitedMs: 1_000 });
    partition.now.memory = memoryAt(1.34);
    assertEquals(claim(partition).id, "6");
  });

  it("runs its clean-up ahead of failing jobs, which at 145 % get a turn in ten seconds", () => {
    const partition = new TestPartition();
    partition.add(9, withOptions({ removeOnComplete: true }));
    partition.run("upsertScheduler", "ended", { every: 1e9 }, iteration(0));
    const [id] = partition.run(
      "upsertScheduler",
      "s",
      { every: 1e9, startDate: 1_005 },
      iteration(0),
    );
    partition.now.memory = memoryAt(1.45);
    partition.finish(claim(partition).id);
    partition.finish(claim(partition).id, { state: "failed" });
    assertEquals(claim(partition), { limitedMs: 1_000 });
    partition.advance(5);
    assertEquals([claim(partition).id, partition.finish(id)], [id, null]);
    partition.advance(9_994);
    assertEquals(claim(partition), { limitedMs: 1 });
    partition.advance(1);
    assertEquals(claim(partition).id, "2");
  });

  it("lets other jobs take turns with a scheduler that is always due", () => {
    const partition = new TestPartition();
    partition.add(2, withOptions({ removeOnComplete: true }));
    partition.run("upsertScheduler", "s", { every: 1 }, iteration(1_000));
    partition.now.memory = memoryAt(1.2);
    const ids = [1, 2, 3, 4].map(() => {
      const { id } = claim(partition);
      partition.run("continueScheduler", "s", id, iteration(partition.now.wallMs));
      partition.advance(5);
      return id.slice(0, 6);
    });
    assertEquals(ids, ["repeat", "1", "repeat", "2"]);
  });

  it("applies the retention of its last jobs, or else of the worker, with each claim", () => {
    const partition = new TestPartition();
    for (
      const [i, id] of partition.add(6, withOptions({ removeOnComplete: { age: 10 } })).entries()
    ) {
      partition.claim();
      partition.finish(id, { state: i < 3 ? "completed" : "failed" });
      partition.advance(1_000);
    }
    const left = () => [...partition.ids("completed"), ...partition.ids("failed")].join("");
    partition.advance(5_000);
    partition.now.memory = memoryAt(0.99);
    assertEquals([claim(partition, { failed: { count: 1 } }), left()], [{}, "123456"]);
    partition.now.memory = memoryAt(1);
    assertEquals([claim(partition), left()], [{ hasMissed: true }, "3456"]);
    assertEquals(
      [claim(partition), claim(partition, { failed: { count: 1 } }), left()],
      [{}, {}, "3456"],
    );
    partition.advance(1_000);
    claim(partition, { failed: { count: 2 } });
    assertEquals(left(), "56");
    // It looks again at once for as long as it finds something.
    claim(partition, { failed: { count: 1 } });
    assertEquals(left(), "6");
  });

  it("runs a scheduler at any usage, and from 120 % keeps none of its jobs", () => {
    const partition = new TestPartition();
    const upsert = (data) =>
      partition.run("upsertScheduler", "s", { every: 10, data }, iteration(partition.now.wallMs));
    upsert("1");
    for (const share of [1, 1.19, 1.2, 2]) {
      partition.now.memory = memoryAt(share);
      const { id } = claim(partition);
      partition.run("continueScheduler", "s", id, iteration(partition.now.wallMs));
      assertEquals(partition.finish(id), null);
      partition.advance(10);
    }
    assertEquals(partition.ids("completed"), ["repeat:s:1000", "repeat:s:1010"]);
    assertEquals([upsert("12").length, upsert(LONG)], [2, FAILURE.full]);
  });
});

describe("the events of BullMQ", () => {
  const BUDGET_BYTES = 64 * 10_240;
  const publish = (partition, queue, count) => {
    const command = ["publish", queue, "news", ["text", "品".repeat(3_000)], 10_000];
    for (let i = 0; i < count; i++) partition.batch([command]);
  };
  const countOf = (partition, queue) =>
    partition.core.view(queue, partition.now).events.after("0").length;
  const sweep = (partition, share, afterMs = 0, more) => {
    partition.advance(afterMs);
    partition.now.memory = { ...memoryAt(share, BUDGET_BYTES), ...more };
    partition.batch([]);
    return countOf(partition, "q");
  };

  it("take an eighth of the budget, or a 64th from 75 %, once a listener could have read them", () => {
    const partition = new TestPartition();
    publish(partition, "q", 30);
    partition.failOver();
    assertEquals([sweep(partition, 0.89, 1_999), sweep(partition, 0.74, 1)], [30, 8]);
    assertEquals([sweep(partition, 0, 0, { partitions: 2 }), sweep(partition, 0.75)], [4, 1]);
    assert(!partition.core.hasSurplusEvents(partition.now));
    publish(partition, "q", 3);
    assertEquals([sweep(partition, 0.89), sweep(partition, 0.9)], [3, 1]);
  });

  it("are trimmed in the queues that have more than their share, also by the steps of others", () => {
    const partition = new TestPartition();
    publish(partition, "quiet", 3);
    publish(partition, "q", 30);
    partition.advance(2_000);
    partition.now.memory = memoryAt(0, BUDGET_BYTES);
    partition.batch([["claim", "other", { token: "t", nowMs: 0, lockMs: 1 }]], false);
    assertEquals(countOf(partition, "q"), 30);
    partition.batch([["claim", "other", { token: "t", nowMs: 0, lockMs: 1 }]]);
    assertEquals([countOf(partition, "quiet"), countOf(partition, "q")], [3, 5]);
  });

  it("keep their ids rising when all are trimmed, the leader changes and the clock falls", () => {
    const partition = new TestPartition();
    publish(partition, "q", 2);
    const [cursor] = partition.events().at(-1);
    assertEquals(sweep(partition, 0.9, 0, { budgetBytes: 1 }), 0);
    assertEquals([partition.core.eventBytes, partition.entries.size], [0, 1]);
    partition.advance(-500);
    partition.failOver();
    assertEquals(
      [partition.core.eventBytes, partition.run("announce", "a", "a", "a")],
      [0, cursor],
    );
    publish(partition, "q", 1);
    assertEquals([partition.events(cursor).length, partition.entries.size], [1, 1]);
  });
});
