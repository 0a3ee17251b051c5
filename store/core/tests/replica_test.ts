import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { newReplica } from "../_harness.ts";
import { chunksOf } from "../snapshot.ts";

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
