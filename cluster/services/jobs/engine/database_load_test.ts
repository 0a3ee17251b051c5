// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { Grants } from "./grants.ts";
import { LockClient } from "./lock_client.ts";

/** The records of one partition: empty, written, persisted, after a failover, and loaded twice. */
const HISTORY = [
  { epoch: 1 },
  { epoch: 1, storeGeneration: 2 },
  { epoch: 1, storeGeneration: 2, persistedGeneration: 2 },
  { epoch: 3, storeGeneration: 2, persistedGeneration: 2 },
  { epoch: 4, storeGeneration: 4, persistedGeneration: 2 },
  { epoch: 5, storeGeneration: 4, persistedGeneration: 2 },
  { epoch: 6, storeGeneration: 6, persistedGeneration: 2 },
].map(({ epoch, ...record }) => ({
  members: [{ id: "a", session: { number: 1 } }],
  partitions: [{ ...record, leader: { session: 2, epoch } }],
}));

const newContext = () => ({
  state: HISTORY[0],
  local: { member: "a", session: 1, holdsLease: true, leaseExpiresMs: Infinity },
  clock: { now: () => 0, setTimer: () => () => {} },
});

describe("each load of a partition from the database", () => {
  it("makes waiting callers request their tickets again", async () => {
    const [context, epochs, closed] = [newContext(), [], new AbortController()];
    const send = (_, { waits, epoch }) => {
      if (waits.length > 0) epochs.push(epoch);
      return Promise.resolve(true);
    };
    const client = new LockClient({ context, send, partition: 0, signal: closed.signal });
    client.wait(1, { name: "lock" });
    for (const state of HISTORY) {
      context.state = state;
      client.update();
      await nextTurn();
    }
    closed.abort();
    assertEquals(epochs, [1, 4, 6]);
  });

  it("aborts singletons, but neither locks nor runs", () => {
    const context = newContext();
    const grants = new Grants(context, undefined, () => {});
    const aborted = HISTORY.map((state) => {
      const holds = ["duty", "lock", "job"].map((kind) => grants.take(0, { kind, session: 1 }));
      context.state = state;
      grants.update();
      return holds.filter(({ isAborted }) => isAborted).map(({ grant }) => grant.kind);
    });
    assertEquals(aborted, [[], [], [], [], ["duty"], [], ["duty"]]);
  });
});
