// @ts-nocheck: test code
import { assertEquals, assertThrows } from "@std/assert";
import { it } from "node:test";
import { ring } from "./mod.ts";

it("a lookup refuses an unknown option, which would place keys differently", () => {
  const placement = ring().place(["a", "b", "c"]);
  assertEquals(placement.owners("ada", 2, { spreadZones: true, atMost: true }).length, 2);
  assertThrows(() => placement.owners("ada", 2, { spreadZone: true }), TypeError, "spreadZones");
});
