// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { traceOf, withoutMessage } from "./trace.ts";

describe("the trace of a failure", () => {
  const message = "ada\n    at home (ada)";
  const failure = {
    name: "AggregateError",
    message,
    stack: `AggregateError: ${message}\n    at send (a.ts:1:2)`,
    errors: [{ name: "Ada", message: "later", stack: "Error: ada\n    at b.ts:3:4" }, null],
    body: { stack: "ada" },
  };

  it("indents inner errors, and adds a message that the stack lacks", () => {
    assertEquals(
      traceOf(failure),
      `${failure.stack}\n  [errors] Ada: later\n  Error: ada\n      at b.ts:3:4`,
    );
    assertEquals(traceOf({ name: "Error", message: "lost" }), "Error: lost");
  });

  it("can leave out all but types and frames", () => {
    assertEquals(
      traceOf(failure, withoutMessage),
      "AggregateError\n    at send (a.ts:1:2)\n  [errors] Error\n      at b.ts:3:4",
    );
    assertEquals(traceOf({ name: "Error", message }, withoutMessage), "Error");
  });
});
