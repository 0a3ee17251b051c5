// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { it } from "node:test";
import { ring } from "./mod.ts";

it("a lookup warns of an unknown option once, and keeps its result", () => {
  const placement = ring().place(["a", "b", "c"]);
  const [{ warn }, warnings] = [console, []];
  console.warn = (message) => warnings.push(message);
  try {
    placement.owners("ada", 2, { spreadZones: true, atMost: true });
    assertEquals(warnings, []);
    for (let i = 0; i < 2; i++) {
      const owners = placement.owners("ada", 2, { atMost: true, spreadZone: true });
      assertEquals(owners, placement.owners("ada", 2));
    }
  } finally {
    console.warn = warn;
  }
  assertEquals(warnings, [
    "A lookup ignores the option 'spreadZone': known are spreadZones, atMost",
  ]);
});
