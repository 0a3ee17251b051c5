// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { newReplica } from "../../../store/core/_harness.ts";
import { END_CURSOR } from "../../../store/core/replica/entries.ts";
import { LogTail } from "../../../store/core/leader/log_tail.ts";
import { decodeCommand, encodeCommand, MAX_QUEUES } from "./commands.ts";
import { loadTasks } from "./load.ts";
import { PartitionQueues } from "./partition_queues.ts";
import { evaluateQuery } from "./queries.ts";

const ADD = { type: "add", name: "a", delayMs: 0, attempts: 1, backoffMs: 0, data: "1" };
const BATCH = {
  type: "addBatch",
  names: ["a", "b"],
  delayMs: 0,
  attempts: 1,
  backoffMs: 0,
  priority: 2,
  data: ["1", "2"],
};
const CLAIM = { type: "claim", session: 1, id: 1, limit: 100 };
const CRASH = { type: "recover", session: 1 };

class Partition {
  replica = newReplica();
  wallMs = 0;

  constructor() {
    this.failOver();
  }

  get index() {
    return this.queues.indexes.get("q");
  }

  failOver() {
    this.queues = new PartitionQueues(0, (key) => this.replica.entries.peek(key).text);
    Array.from(loadTasks(this.replica.entries, this.queues));
  }

  run(command) {
    const { writes, result } = this.queues.step(
      { queue: "q", ...command },
      { wallMs: this.wallMs },
    );
    for (const [key, text] of writes) this.replica.entries.apply(key, text, 1);
    return { writes, result: JSON.parse(result) };
  }

  claim() {
    return this.run(CLAIM).result[0].map(([name]) => name);
  }
}

describe("the commands of a queue", () => {
  it("put a new task behind a retried one of its key, also at a new leader", () => {
    const partition = new Partition();
    const name = "old\0key";
    for (const command of [{ ...ADD, name }, CLAIM, CRASH, { type: "retry", name }]) {
      partition.run(command);
    }
    partition.failOver();
    partition.run({ ...ADD, name: "new\0key" });
    partition.failOver();
    assertEquals(partition.claim(), [name]);
  });

  it("hand out tasks from the moment when they are due, in the order of their adds", () => {
    const partition = new Partition();
    for (const name of "abcdefg") partition.run({ ...ADD, name, delayMs: 10 });
    partition.wallMs = 9;
    assertEquals(partition.run(CLAIM).writes, []);
    partition.wallMs = 10;
    assertEquals(partition.claim(), [..."abcdefg"]);
  });

  it("double the backoff up to an hour, and fail a task after its last attempt", () => {
    const partition = new Partition();
    partition.run({ ...ADD, attempts: 7, backoffMs: 300_000 });
    for (const maxMinutes of [5, 10, 20, 40, 60, 60]) {
      for (const command of [CLAIM, CRASH]) partition.run(command);
      const minutes = (partition.index.nextDueMs - partition.wallMs) / 60_000;
      assert(minutes >= maxMinutes / 2 && minutes <= maxMinutes, `${minutes} of ${maxMinutes}`);
      partition.wallMs = partition.index.nextDueMs;
    }
    for (const command of [CLAIM, CRASH]) partition.run(command);
    assertEquals(partition.index.counts, { waiting: 0, delayed: 0, active: 0, failed: 1 });
  });

  it("refuse only the queues beyond the limit", () => {
    const partition = new Partition();
    const add = (queue, name) => partition.run({ ...ADD, queue, name }).result;
    for (let i = 0; i < MAX_QUEUES; i++) assertEquals(add(`${i}`, "a"), null);
    assertEquals([add("more", "a"), add("0", "b")], ["tooMany", null]);
  });

  it("list each failed task once, in pages", () => {
    const partition = new Partition();
    const names = [..."abcdefghijkl"];
    for (const name of names) partition.run({ ...ADD, name, data: "1".repeat(50_000) });
    for (const command of [CLAIM, CRASH]) partition.run(command);
    const tail = new LogTail(partition.replica, 0, 0);
    const pages = [];
    for (let cursor = 0; cursor < END_CURSOR; cursor = pages.at(-1).cursor) {
      pages.push(evaluateQuery(tail, partition.index, { type: "failed", cursor }));
      assert(pages.length <= names.length);
    }
    assert(pages.length > 1);
    assertEquals(pages.flatMap(({ tasks }) => tasks.map(({ name }) => name)).sort(), names);
  });

  it("end the list of failed tasks although its page has room", () => {
    const partition = new Partition();
    for (const command of [ADD, CLAIM, CRASH]) partition.run(command);
    const tail = new LogTail(partition.replica, 0, 0);
    const { tasks, cursor } = evaluateQuery(tail, partition.index, { type: "failed", cursor: 0 });
    assertEquals([tasks.length, cursor], [1, END_CURSOR]);
  });

  it("store a batch exactly as they store its tasks one by one", () => {
    const single = new Partition();
    const writes = BATCH.names.flatMap((name, at) =>
      single.run({ ...ADD, priority: 2, name, data: BATCH.data[at] }).writes
    );
    assertEquals(new Partition().run(BATCH), { writes, result: null });
  });

  it("are rejected if a batch lacks a task's name or data", () => {
    for (
      const fields of [{ names: ["a"] }, { names: ["a", 1] }, { data: ["1"] }, { data: ["1", ""] }]
    ) {
      assertEquals(decodeCommand(encodeCommand({ queue: "q", ...BATCH, ...fields })), undefined);
    }
  });

  it("execute or reject a damaged batch", async () => {
    const fields = fc.dictionary(fc.constantFrom(...Object.keys(BATCH)), fc.jsonValue(), {
      maxKeys: 1,
    });
    await fc.assert(
      fc.property(fields, fc.constantFrom("", "\n", "\n1", "\n1\n2"), (fields, lines) => {
        const batch = decodeCommand(JSON.stringify({ queue: "q", ...BATCH, ...fields }) + lines);
        if (batch !== undefined) {
          assertEquals(new Partition().run(batch).writes.length, new Set(batch.names).size);
        }
      }),
    );
  });

  it("are rejected if any one field is invalid", () => {
    const others = [
      { type: "cancel", session: 1, id: 1 },
      { type: "failed", cursor: 0 },
      { type: "find", id: "a" },
    ];
    for (const fields of [ADD, BATCH, CLAIM, CRASH, ...others]) {
      const command = { queue: "q", ...fields };
      assertEquals(decodeCommand(encodeCommand(command)), command);
      for (const name of Object.keys(command)) {
        const invalid = Array.isArray(command[name]) ? [] : "";
        assertEquals(
          decodeCommand(encodeCommand({ ...command, [name]: invalid })),
          undefined,
          name,
        );
      }
    }
  });
});
