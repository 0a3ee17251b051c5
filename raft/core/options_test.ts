// @ts-nocheck: test code
import { assertEquals, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { defaultRaftSettings, type RaftOptions, raftSettings } from "./options.ts";

describe("raftSettings()", () => {
  it("applies defaults", () => {
    assertEquals(raftSettings(), defaultRaftSettings);
    assertEquals(raftSettings({ heartbeatMs: 50 }).heartbeatMs, 50);
  });

  it("ignores undefined and unknown settings", () => {
    const options = { heartbeatMs: undefined, id: "a" } as unknown as RaftOptions;
    assertEquals(raftSettings(options), defaultRaftSettings);
  });

  it("rejects an out-of-range setting by name", () => {
    const table: RaftOptions[] = [
      { heartbeatMs: 0 },
      { heartbeatMs: NaN },
      { electionTimeoutMs: 100 },
      { electionTimeoutMs: Infinity },
      { maxEntryBytes: 0 },
      { maxEntryBytes: 64 * 1024 * 1024 + 1 },
      { maxAppendBytes: 0.5 },
      { maxAppendEntries: 0 },
      { maxInflightMessages: 0 },
      { maxInflightBytes: 0 },
      { maxUncommittedBytes: 0 },
      { maxApplyingBytes: 0 },
      { maxPendingReads: 0 },
      { trailingEntries: -1 },
      { trailingBytes: -1 },
      { maxClockDrift: 1 },
    ];
    for (const options of table) {
      assertThrows(() => raftSettings(options), RangeError, `'${Object.keys(options)[0]}'`);
    }
    assertThrows(
      () => raftSettings({ leaseReads: true, checkQuorum: false }),
      RangeError,
      "'checkQuorum'",
    );
  });

  it("rejects a lease that expires before the next heartbeat", () => {
    const clocks = { heartbeatMs: 100, electionTimeoutMs: 400, maxClockDrift: 0.75 };
    assertThrows(
      () => raftSettings({ ...clocks, leaseReads: true }),
      RangeError,
      "'maxClockDrift'",
    );
    assertEquals(raftSettings(clocks).maxClockDrift, 0.75, "lease reads are off");
    assertEquals(
      raftSettings({ ...clocks, leaseReads: true, maxClockDrift: 0.7 }).leaseReads,
      true,
    );
  });
});
