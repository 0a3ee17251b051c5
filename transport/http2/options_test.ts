// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assertEquals, assertThrows } from "@std/assert";
import { http2 } from "../http2.ts";
import { type Http2Options, resolveHttp2Options } from "./options.ts";

describe("resolveHttp2Options()", () => {
  it("applies defaults and keeps explicit values", () => {
    const { packetTimeoutMs, maxConnections } = resolveHttp2Options({ maxConnections: 3 });
    assertEquals([packetTimeoutMs, maxConnections], [5_000, 3]);
  });

  it("rejects an unknown option and names it", () => {
    const mistyped = { maxConnection: 3 } as Http2Options;
    assertThrows(() => http2(mistyped), TypeError, "'maxConnection': known are connectTimeoutMs,");
  });

  for (const value of [0, -1, Number.NaN, 1.5]) {
    it(`refuses ${value} connections, naming the option`, () => {
      assertThrows(() => http2({ maxConnections: value }), RangeError, "'maxConnections'");
    });
  }
});
