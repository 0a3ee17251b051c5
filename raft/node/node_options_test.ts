// @ts-nocheck: test code
import { assertEquals, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { memoryNetwork } from "../../transport/memory/memory.ts";
import { Journal } from "./_harness_nodes.ts";
import { COMMAND_OVERHEAD_BYTES, createCore } from "../driver/core_adapter.ts";
import type { Entry } from "../core/entry.ts";
import { type RaftNodeOptions, resolveRaftNodeOptions } from "./node_options.ts";
import { FileSnapshotStore } from "../snapshot/file_snapshot_store.ts";
import { MemorySnapshotStore } from "../snapshot/memory_snapshot_store.ts";
import { persistBytes } from "../wal/core/batch.ts";
import type { FileLogStoreOptions } from "../wal/file_log_options.ts";
import { FileLogStore } from "../wal/file_log_store.ts";
import { MemoryLogStore } from "../wal/memory_log_store.ts";

const resolve = (options: Partial<RaftNodeOptions<number>>) =>
  resolveRaftNodeOptions<number>({
    id: "a",
    clusterName: "test",
    address: "a:1",
    transport: memoryNetwork().transport("a:1"),
    log: new MemoryLogStore(),
    snapshots: new MemorySnapshotStore(),
    stateMachine: new Journal(),
    ...options,
  }, () => {});

/** Returns an option's maximum, parsed from its range error. */
function maximumOf(name: keyof RaftNodeOptions): number {
  const { message } = assertThrows(() => resolve({ [name]: Infinity }), RangeError, `'${name}'`);
  return Number(/from 1 to (\d+)/.exec(message)![1]);
}

/** Throws if the log would reject a batch with entries of these lengths. */
const fits = (lengths: readonly number[]) =>
  persistBytes({
    type: "persist",
    token: 1,
    entries: lengths.map((length, i) =>
      ({ index: i + 1, term: 1, kind: "command", data: { length } }) as unknown as Entry
    ),
    hardState: { term: 1, votedFor: "a", commit: 1 },
    sync: true,
  });

describe("resolveRaftNodeOptions()", () => {
  it("allows no batch size that the log would reject", () => {
    fits([maximumOf("maxCommandBytes") + COMMAND_OVERHEAD_BYTES]);
    const count = maximumOf("maxBatchCommands");
    fits(new Array(count).fill(maximumOf("maxBatchBytes") / count));
  });

  it("derives the heartbeat interval, so that every timeout and lease that is valid with 60 ms opens", () => {
    const heartbeatOf = (options) => resolve(options).heartbeatIntervalMs;
    assertEquals(
      [undefined, 2, 120, 1_200, 60_000].map((electionTimeoutMs) =>
        heartbeatOf({ electionTimeoutMs })
      ),
      [200, 1, 40, 400, 500],
    );
    assertEquals(heartbeatOf({ heartbeatIntervalMs: 60 }), 60);
    assertEquals(heartbeatOf({ leaseReads: true }), 180);
    assertEquals(heartbeatOf({ leaseReads: true, maxClockDrift: 0.875 }), 25);
    for (const maxClockDrift of [NaN, 1, -1]) {
      assertThrows(
        () => resolve({ leaseReads: true, maxClockDrift }),
        RangeError,
        "'maxClockDrift'",
      );
    }
  });

  it("allows only values that the core accepts", () => {
    const opened = {
      hardState: { term: 0, votedFor: undefined, commit: 0 },
      snapshot: undefined,
      entries: [],
      tornBytes: 0,
      storageId: "",
      knownStorages: [],
    };
    for (const name of ["maxCommandBytes", "maxBatchBytes", "maxBatchCommands"] as const) {
      createCore(resolve({ [name]: maximumOf(name) }), opened);
    }
    const boundless = {
      maxQueuedBytes: Infinity,
      maxUnappliedBytes: Infinity,
      maxPendingReads: Infinity,
      snapshotEntries: Infinity,
      snapshotBytes: Infinity,
      trailingEntries: Infinity,
      timeoutMs: Infinity,
      enqueueTimeoutMs: Infinity,
    };
    assertEquals(createCore(resolve(boundless), opened).status.role, "follower");
    assertThrows(() => resolve({ electionTimeoutMs: Infinity }), RangeError, "'electionTimeoutMs'");
  });

  it("validates transportLimits", () => {
    assertThrows(
      () => resolve({ transportLimits: { maxStream: 1 } as never }),
      TypeError,
      "'transportLimits.maxStream'",
    );
    assertThrows(() => resolve({ transportLimits: { maxStreams: 0 } }), RangeError, "maxStreams");
    resolve({ transportLimits: { maxStreams: 1 } });
    // At a lower rate, the receiver would time out between two chunks.
    const transportLimits = { maxSnapshotBytesPerSecond: 6_000 };
    assertThrows(() => resolve({ transportLimits }), RangeError, "of at least 65536");
  });

  it("rejects the log of another member or group", () => {
    const logOf = (nodeId: string, cluster: string) => ({
      log: new FileLogStore({ directory: "d", nodeId, cluster }),
    });
    resolve(logOf("a", "test"));
    const message = "'log' must be that of a in test: current value is of";
    assertThrows(() => resolve(logOf("b", "test")), RangeError, `${message} b in test`);
    assertThrows(() => resolve(logOf("a", "tset")), RangeError, `${message} a in tset`);
  });

  it("rejects initial voters that are duplicated or have no address", () => {
    const a = { id: "a", address: "a:1" };
    for (const other of [a, { id: "b", address: "" }]) {
      assertThrows(() => resolve({ bootstrap: [a, other] }), RangeError, "'bootstrap'");
    }
  });

  it("rejects addresses that cannot be dialed, since bootstrap persists them", () => {
    for (const address of ["8080", "10.0.0.1", "http://10.0.0.1:8080", "10.0.0.1:0"]) {
      assertThrows(() => resolve({ address }), RangeError, "'address' must be host:port");
      const bootstrap = [{ id: "a", address: "a:1" }, { id: "b", address }];
      assertThrows(() => resolve({ bootstrap }), RangeError, "'bootstrap' must have host:port");
    }
    for (const address of ["raft-0.raft:8080", "[::1]:8080"]) resolve({ address });
  });

  it("lists the known options and a component's required methods", () => {
    assertThrows(
      () => resolve({ port: 1 } as never),
      TypeError,
      "'port': known are id, clusterName",
    );
    const stateMachine = { apply: () => [] } as never;
    const lacks = "'stateMachine' must have the methods apply, snapshot, restore";
    assertThrows(() => resolve({ stateMachine }), TypeError, lacks);
    assertThrows(
      () => resolve({ log: "./data" as never }),
      TypeError,
      "'log' must have the methods",
    );
  });
});

describe("File stores", () => {
  it("name a missing or unknown option", () => {
    const log = (options: object) => () => new FileLogStore(options as FileLogStoreOptions);
    const known = { directory: "d", cluster: "c", nodeId: "a" };
    assertThrows(log({ ...known, dir: "d" }), TypeError, "no option 'dir': known are directory");
    for (const name of Object.keys(known)) {
      const missing = `'${name}' must be a string: current value is undefined`;
      assertThrows(log({ ...known, [name]: undefined }), TypeError, missing);
    }
    const snapshots = (options) => () => new FileSnapshotStore(options);
    assertThrows(snapshots({ dir: "d" }), TypeError, "Did you mean 'directory'?");
    assertThrows(
      snapshots({}),
      TypeError,
      "'directory' must be a string: current value is undefined",
    );
  });
});
