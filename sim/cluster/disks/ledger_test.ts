// @ts-nocheck: test code
import { assertEquals, assertMatch } from "@std/assert";
import { describe, it } from "node:test";
import { Ledger } from "./ledger.ts";

/** Two acknowledged writes of one key, the second after the first. */
function overwritten(): Ledger {
  const ledger = new Ledger();
  ledger.add("k", "<1>", 0).acknowledgedMs = 1;
  ledger.add("k", "<2>", 2).acknowledgedMs = 3;
  return ledger;
}

const audit = (ledger: Ledger, served: string, ...stored: string[]) =>
  ledger.audit(ledger.due(), new Map([["k", served]]), new Set(stored));

describe("the ledger of the scenario disks", () => {
  it("accepts the last write, or one whose outcome is unknown", () => {
    const ledger = overwritten();
    ledger.add("k", "<3>", 0);
    assertEquals(audit(ledger, "<2>"), { setAside: 0 });
    assertEquals(audit(ledger, "<3>"), { setAside: 0 });
  });

  it("reports an overwritten value, even if the later one is in a file", () => {
    assertMatch(audit(overwritten(), "<1>", "<2>").violation, /<2> to k is lost/);
  });

  it("requires after a restore what that has left, and nothing that it has destroyed", () => {
    const restored = (...stored) => {
      const ledger = new Ledger();
      ledger.add("k", "<0>", 0);
      ledger.add("k", "<1>", 1).acknowledgedMs = 2;
      ledger.add("k", "<2>", 3).acknowledgedMs = 4;
      ledger.excuse((key) => key === "k");
      ledger.forgetAllBut(new Set(stored));
      return audit(ledger, "<1>", "<1>");
    };
    assertEquals(restored("<1>"), { setAside: 0 });
    assertEquals(restored("<0>", "<1>"), { setAside: 0 });
    assertMatch(restored("<0>", "<1>", "<2>").violation, /<2> to k .* no member's files/);
  });

  it("excuses only the writes that were acknowledged after a time", () => {
    const excusedSince = (sinceMs) => {
      const ledger = overwritten();
      ledger.excuseSince(sinceMs);
      return audit(ledger, "<1>", "<2>");
    };
    assertEquals(excusedSince(2), { setAside: 1 });
    assertMatch(excusedSince(3).violation, /<2> to k is lost/);
  });

  it("requires an excused write to be in a file, once", () => {
    const ledger = overwritten();
    ledger.excuse((key) => key === "k");
    assertMatch(audit(ledger, "<1>", "<1>").violation, /<2> to k .* no member's files/);
    assertEquals(audit(ledger, "<1>", "<2>"), { setAside: 1 });
    assertEquals(audit(ledger, "<1>"), { setAside: 0 });
  });
});
