// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { newReplica } from "../_harness.ts";
import { chunksOf } from "./snapshot.ts";

const START = { position: 0, epoch: 0 };
const change = (position, epoch = 1) => ({ position, epoch, timeMs: 0, writes: [] });
const append = (previous, changes, commitIndex = 0) => ({
  type: "append",
  epoch: 2,
  previous,
  changes,
  commitIndex,
});
const chunk = (fields) => ({
  type: "chunk",
  snapshot: [2, 1],
  index: 0,
  commitIndex: 0,
  entries: [],
  clients: [],
  ...fields,
});

function receiving() {
  const replica = newReplica(false);
  replica.step({ type: "snapshot", epoch: 2, snapshot: [2, 1], from: START, timeMs: 0 });
  return replica;
}

describe("a replica that receives a snapshot", () => {
  it("is complete only with every chunk, in any order", () => {
    for (const order of [[0, 1, 1, 2], [0, 2, 2, 1], [2, 1, 1, 0]]) {
      const replica = receiving();
      const states = order.map((index) =>
        replica.step(chunk({ index, isLast: index === 2 })).isComplete
      );
      assertEquals(states, [false, false, false, true]);
    }
  });

  it("waits for the changes that were committed while its chunks were read", () => {
    const replica = receiving();
    const requests = [
      chunk({ index: 1, isLast: true, commitIndex: 2 }),
      chunk({ commitIndex: 1 }),
      append(START, [change(1)]),
      append(change(1), [change(2)]),
    ];
    assertEquals(requests.map((one) => replica.step(one).isComplete), [false, false, false, true]);
    assertEquals(replica.log.commitIndex, 2);
  });

  it("ignores a repeated start, and the chunks of another snapshot", () => {
    const replica = receiving();
    replica.step(chunk({ entries: [["s\0own", "1", 0]] }));
    replica.step({ type: "snapshot", epoch: 2, snapshot: [2, 1], from: START, timeMs: 0 });
    replica.step(chunk({ snapshot: [1, 1], index: 1, entries: [["s\0other", "1", 0]] }));
    assertEquals(replica.entries.keys(), ["s\0own"]);
  });

  it("ignores a chunk once a replay has completed it", () => {
    const replica = receiving();
    replica.apply(["whole"]);
    replica.step(chunk({ entries: [["s\0deleted", "1", 0]] }));
    assertEquals(replica.entries.keys(), []);
  });

  it("gets the expiry times of entries, and the results of requests", () => {
    const [source, replica] = [newReplica(), receiving()];
    source.entries.apply("s\0lasting", "1", 1);
    source.entries.apply("s\0expiring", "2", 2, 500);
    source.deduplication.add(["client", 1, 1], "result", 0);
    chunksOf(source, () => 1).forEach((part, index) => replica.step(chunk({ ...part, index })));
    for (const key of source.entries.keys()) {
      assertEquals(replica.entries.get(key), source.entries.get(key));
    }
    assertEquals(replica.deduplication.lookup(["client", 1, 1], 0), { result: "result" });
  });
});

describe("a replica that serves reads", () => {
  it("is confirmed while it has all commits of the current leader, one of them in its epoch", () => {
    const replica = newReplica();
    const confirmed = [
      append(START, [change(1)], 1),
      append(change(1), [change(2, 2)], 2),
      append(change(2, 2), [], 3),
      append(change(2, 2), [change(3, 2)], 3),
    ].map((request) => (replica.step(request), replica.isConfirmedIn(2)));
    assertEquals(confirmed, [false, true, false, true]);
    replica.fence(3);
    assertEquals([replica.isConfirmedIn(2), replica.isConfirmedIn(3)], [false, false]);
  });

  it("finds the keys of a change that replaced its last one dirty", () => {
    const replica = newReplica();
    for (const epoch of [1, 2]) {
      replica.put({ ...change(1, epoch), writes: [[`s\0${epoch}`, "1"]] });
      assertEquals([1, 2].filter((key) => replica.isDirty(`s\0${key}`)), [epoch]);
    }
  });

  it("learns of a commit from a client only if it is complete and has that change", () => {
    const learn = (replica, mark) => {
      replica.step(append(START, [change(1), change(2, 2)]));
      return [replica.learnCommit(mark), replica.log.commitIndex];
    };
    assertEquals(learn(newReplica(), change(2, 2)), [true, 2]);
    assertEquals(learn(newReplica(), change(2, 3)), [false, 0]);
    assertEquals(learn(newReplica(), change(3, 2)), [false, 0]);
    assertEquals(learn(receiving(), change(2, 2)), [false, 0]);
  });
});

describe("a replica with committed changes", () => {
  function committed() {
    const replica = newReplica();
    replica.step(append(START, [change(1), change(2)], 2));
    return replica;
  }

  it("reports an append that contradicts one, even if the append goes further", () => {
    assertEquals(committed().step(append(change(1), [change(2, 2), change(3, 2)])), {
      type: "diverged",
      committed: { position: 2, epoch: 1 },
    });
  });

  it("accepts a repeated change that it has trimmed, unless its epoch is later", () => {
    const replica = committed();
    replica.log.trim(0, 0, Infinity);
    assertEquals([1, 2].map((epoch) => replica.step(append(START, [change(1, epoch)])).type), [
      "ack",
      "diverged",
    ]);
  });

  it("persists nothing for a commit that it knows", () => {
    const [replica, records] = [committed(), []];
    replica.persist = (record) => records.push(record);
    replica.step(append(change(2), [], 2));
    assertEquals(records, []);
  });
});
