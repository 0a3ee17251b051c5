// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { harmless } from "./logger.ts";

describe("harmless()", () => {
  it("gives pino the fields first and the error as err, and other loggers the message first", () => {
    const lines = [];
    const plain = { warn: (...args) => lines.push(args) };
    const pino = Object.create({ ...plain, [Symbol.for("pino.serializers")]: {} });
    const error = new Error("down");
    for (const logger of [plain, pino]) harmless(logger).warn("failed", { job: "a", error });
    harmless(pino).warn("bare");
    assertEquals(lines, [
      ["failed", { job: "a", error }],
      [{ job: "a", err: error }, "failed"],
      [{}, "bare"],
    ]);
  });
});
