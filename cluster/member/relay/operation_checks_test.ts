// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { encodeCommand } from "../../services/queues/core/commands.ts";
import { queueSubjectOf } from "../../services/queues/relay.ts";
import { MAX_TTL_MS } from "../../store/core/operation.ts";
import { TASKS } from "../../store/core/keys.ts";
import { operation } from "../../store/core/operation.ts";
import { NEEDS_BUDGET } from "../../store/core/procedure.ts";
import { END_CURSOR } from "../../store/table/table.ts";
import { MAX_LARGE_LENGTH } from "../../store/large_values.ts";
import { MAX_VALUE_LENGTH } from "../../store/values.ts";
import { subjectOf } from "./operation_checks.ts";

const subject = (sent) =>
  subjectOf(sent, 0, (key) => Number(key === "elsewhere"), [queueSubjectOf]);
const LONGEST_KEY = `${"s".repeat(200)}\0${"k".repeat(4_096)}`;
const LARGEST = "1".repeat(MAX_LARGE_LENGTH);
const ADD = {
  type: "add",
  queue: "q",
  name: "id",
  delayMs: 0,
  attempts: 1,
  backoffMs: 0,
  data: "1",
};
const call = (fields, type = "call") =>
  operation(type, TASKS, encodeCommand({ ...ADD, ...fields }), NEEDS_BUDGET);
const batch = (...names) => call({ type: "addBatch", names, data: names.map(() => "1") });

describe("a member's check of a client's operation", () => {
  it("accepts what the handles send, up to their limits", () => {
    for (
      const [sent, expected] of [
        [operation("get", "s\0"), "reads s 1"],
        [operation("read", "s\0k\0"), "reads s 1"],
        [operation("set", LONGEST_KEY, LARGEST), `writes ${"s".repeat(200)} 1`],
        [operation("increment", "s\0k", null, -0.5, MAX_TTL_MS), "writes s 1"],
        [call({ data: "1".repeat(MAX_VALUE_LENGTH) }), "procedure q 1"],
        [batch("a", "b"), "procedure q 2"],
      ]
    ) assertEquals(Object.values(subject(sent)).slice(0, 3).join(" "), expected);
    for (
      const sent of [
        operation("acknowledge", ""),
        operation("reserve", "s\0k", null, 60_000),
        ...["scan", "clear", "survey"].map((type) => operation(type, "s\0elsewhere")),
        ...["claim", "unclaim", "reserve", "unreserve", "fill"].map((type) =>
          operation(type, "s\0k", '"a_b 1"')
        ),
        ...["retry", "remove"].map((type) => call({ type })),
        call({ type: "stats" }, "query"),
      ]
    ) assertEquals(subject(sent)?.kind, "other", sent.type);
  });

  it("refuses all else", () => {
    const set = operation("set", "s\0k", "1");
    [
      ...["k", `${TASKS}k`, "s\0elsewhere", `${LONGEST_KEY}k`].map((key) => ({ ...set, key })),
      ...["", `${LARGEST}1`].map((text) => ({ ...set, text })),
      ...[-1, NaN, MAX_TTL_MS + 1].map((ttlMs) => ({ ...set, ttlMs })),
      ...["count", "claim", "call"].map((type) => ({ ...set, type })),
      ...[-1, 0.5, END_CURSOR].map((cursor) => operation("scan", "s\0", null, cursor)),
      { ...set, argument: NaN },
      { ...set, type: "reserve", argument: 2 ** 32 },
      { ...set, request: [LARGEST, 1, 1] },
      { ...set, stamp: { client: LARGEST } },
      ...[{ argument: 0 }, { key: "s\0k" }, { text: null }, { text: "{" }].map((part) => ({
        ...call(),
        ...part,
      })),
      call({ data: "1".repeat(2 * MAX_VALUE_LENGTH) }),
      call({ type: "recover", session: 1 }),
      call({}, "query"),
      batch("a", "elsewhere"),
    ].forEach((sent, index) => assertEquals(subject(sent), undefined, `operation ${index}`));
  });
});
