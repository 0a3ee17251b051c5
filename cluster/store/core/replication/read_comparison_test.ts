// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Streams } from "../../../../kit/pure/prng.ts";
import { newReplica } from "../_harness.ts";
import { LogTail } from "../leader/log_tail.ts";
import { operation } from "../operation.ts";
import { containsCommit, MAX_TAIL_LENGTH, readCompared, reportTail } from "./read_comparison.ts";

/** Each change is its epoch, followed by a write. */
function replicaOf(changes, commitIndex) {
  const replica = newReplica();
  changes.forEach(([epoch, key, ...rest], i) =>
    replica.put({ position: i + 1, epoch, timeMs: 0, writes: [[`s\0${key}`, ...rest]] })
  );
  replica.commit(commitIndex);
  return replica;
}
const leaderAt = (committed, timelines = []) => ({ epoch: 9, timelines, committed });

/** The leader's result as a string, after a comparison with the follower. */
function read(leader, follower, type, key, expiryMs = 0) {
  const { committed, keys } = reportTail(
    follower,
    leaderAt(leader.log.markAt(leader.log.commitIndex)),
  );
  if (!containsCommit(leader, committed)) return "behind";
  const tail = new LogTail(leader, 9, 0);
  const result = readCompared(tail, new Set(keys), operation(type, `s\0${key}`), { expiryMs });
  return result.reason ?? result.entries?.map(([, text]) => text).sort().join() ?? result.text;
}

describe("a comparison for reads", () => {
  const LOG = [[1, "a", "1", 50], [1, "b", "2"], [2, "c", "3"], [2, "d", "4"]];

  it("serves the keys that neither tail writes, and that have not expired", () => {
    for (const lengths of [[4, 3], [3, 4]]) {
      const [leader, follower] = lengths.map((length) => replicaOf(LOG.slice(0, length), 3));
      for (const type of ["get", "scan"]) {
        const results = [..."cd"].map((key) => read(leader, follower, type, key));
        assertEquals(results, ["3", "diskFailed"]);
        const atExpiry = [49, 50].map((expiryMs) => read(leader, follower, type, "a", expiryMs));
        assertEquals(atExpiry, ["1", "diskFailed"]);
      }
      assertEquals(read(leader, follower, "get", "absent"), null);
      assertEquals(read(leader, follower, "scan", ""), "diskFailed");
      assertEquals(read(leader, follower, "set", "b"), "diskFailed");
    }
  });

  it("leaves out of a follower's tail only the changes that the leader has committed", () => {
    const keysFor = (epoch) =>
      reportTail(replicaOf(LOG, 1), leaderAt({ position: 3, epoch })).keys.length;
    assertEquals([keysFor(2), keysFor(3)], [1, 3]);
  });

  it("fails if the leader lacks a commit of the follower", () => {
    const leader = replicaOf(LOG, 3);
    const has = (...marks) =>
      marks.map(([position, epoch]) => containsCommit(leader, { position, epoch }));
    assertEquals(has([4, 2], [4, 1], [5, 2], [2, 2]), [true, false, false, false]);
    leader.log.trim(0, 0, Infinity);
    assertEquals(has([2, 2], [2, 3], [5, 2]), [true, false, false]);
  });

  it("takes equal marks on different timelines for different changes", () => {
    const keysAfterFork = (position) => {
      const fork = { position, epoch: LOG[position - 1][0] };
      const timeline = { id: "t", parent: "", fork, version: 1 };
      const leader = leaderAt({ position: 3, epoch: 2 }, [timeline]);
      return reportTail(replicaOf(LOG, 2), leader)?.keys.length;
    };
    assertEquals([1, 2, 3].map(keysAfterFork), [undefined, 2, 1]);
  });

  it("reports no tail that is too large", () => {
    const report = (length) =>
      reportTail(
        replicaOf([[1, "k".repeat(length - 2), "1"]], 0),
        leaderAt({ position: 0, epoch: 0 }),
      );
    assertEquals([report(MAX_TAIL_LENGTH).keys.length, report(MAX_TAIL_LENGTH + 1)], [1, null]);
  });

  it("serves only the last acknowledged value, whichever disk has gone back in time", () => {
    let served = 0;
    for (let seed = 0; seed < 500; seed++) {
      const random = new Streams(seed).named("logs");
      const upTo = (max) => Math.floor(random() * (max + 1));
      const log = Array.from({ length: 8 }, (_, i) => [1 + (i >> 2), `k${upTo(4)}`, `${i}`]);
      const acknowledged = upTo(8);
      const [leader, follower] = [acknowledged + upTo(8 - acknowledged), upTo(8)]
        .map((length) => replicaOf(log.slice(0, length), upTo(Math.min(length, acknowledged))))
        [seed % 2 === 0 ? "slice" : "toReversed"]();
      for (let key = 0; key <= 4; key++) {
        const result = read(leader, follower, "get", `k${key}`);
        if (result === "behind" || result === "diskFailed") continue;
        const last = log.slice(0, acknowledged).findLast(([, name]) => name === `k${key}`);
        assertEquals(result, last?.[2] ?? null, `seed ${seed}`);
        served++;
      }
    }
    assert(served > 500, `${served}`);
  });
});
