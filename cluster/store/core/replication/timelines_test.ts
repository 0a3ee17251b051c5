// @ts-nocheck: test code
import { assert, assertEquals, assertNotEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { newReplica, TestLeader } from "../_harness.ts";
import { MAX_EPOCH_ENDS } from "../replica/change_log.ts";
import { recordsOf } from "../replica/snapshot.ts";
import {
  encodeTimeline,
  findFork,
  hasCommit,
  MAX_TIMELINES,
  settlesChange,
  timelineOf,
} from "./timelines.ts";

let processes = 0, values = 0;

/** Leads in a new process. */
function lead(replica, fields = {}, forkVersion = 0) {
  return new TestLeader(replica, {
    epoch: replica.epoch + 1,
    inSync: ["a"],
    minInSync: 1,
    timelineSource: { processId: `process ${++processes}`, forkVersion },
    ...fields,
  });
}

/** Appends writes that no other replica has. */
function write(replica, count, { commits = true } = {}) {
  for (let i = 0; i < count; i++) {
    const { log, epoch } = replica;
    const writes = [[`s\0${++values}`, "1"]];
    replica.put({ position: log.lastIndex + 1, epoch, timeMs: 0, writes });
  }
  if (commits) replica.commit(Infinity);
  return replica;
}

/** What a process finds on a compacted disk. */
function loaded(replica) {
  const copy = newReplica(false);
  for (const record of JSON.parse(JSON.stringify([...recordsOf(replica, 1_000)]))) {
    copy.apply(record);
  }
  copy.markLoaded();
  return copy;
}

/** Restarts from a copy of the disk, and leads. Copies of one disk issue the same epoch. */
function restarted(replica) {
  const copy = loaded(replica);
  lead(copy).step({ type: "flush" });
  return copy;
}

function first(writes = 0) {
  const replica = newReplica();
  lead(replica);
  return write(replica, writes);
}

const tailOf = ({ log }) => log.after(log.commitIndex, Infinity).filter((one) => one.writes[0]);
const keysOf = (replica) =>
  new Set([...replica.entries.keys(), ...tailOf(replica).map(({ writes }) => writes[0][0])]);

/** Disks, each a restart from an earlier one, and two of them. */
const pairs = fc.tuple(
  fc.array(fc.tuple(fc.nat(), fc.boolean(), fc.nat(2), fc.nat(2)), { minLength: 1, maxLength: 8 }),
  fc.nat(),
  fc.nat(),
).map(([steps, own, leader]) => {
  const disks = [];
  for (const [from, isNew, committed, uncommitted] of steps) {
    const isFirst = disks.length === 0 || isNew && from % 4 === 0;
    const replica = isFirst ? first() : restarted(disks[from % disks.length]);
    disks.push(loaded(replica), loaded(write(replica, committed)));
    disks.push(loaded(write(replica, uncommitted, { commits: false })));
  }
  return [disks[own % disks.length], disks[leader % disks.length]];
});

describe("a comparison of histories", () => {
  it("finds exactly the writes that the leader lacks, although epochs and positions repeat", async () => {
    await fc.assert(fc.property(pairs, ([own, disk]) => {
      const leader = restarted(disk);
      const kept = keysOf(leader), fork = findFork(own, write(leader, 3));
      assertEquals(
        hasCommit(fork, own.lastWrite),
        [...own.entries.keys()].every((key) => kept.has(key)),
      );
      for (const change of tailOf(own)) {
        assertEquals(settlesChange(fork, change), kept.has(change.writes[0][0]));
      }
    }));
  });

  it("lets appends end with the leader's data or a refusal, and names each truncated write", async () => {
    await fc.assert(fc.property(pairs, ([disk, other]) => {
      const [own, replica] = [loaded(disk), restarted(other)];
      const before = keysOf(own), saved = new Set();
      own.guardTruncation = (position, fork, truncate) => {
        for (const change of own.log.after(position - 1, Infinity)) {
          if (!settlesChange(fork, change)) saved.add(change.writes[0]?.[0]);
        }
        truncate();
      };
      const epoch = Math.max(own.epoch, replica.epoch) + 1;
      const leader = lead(write(replica, 3), { epoch, lagging: ["b"] });
      leader.step({ type: "flush" });
      const effects = [0, 1, 2, 3].flatMap(() => leader.exchange("b", own));
      if (effects.some(({ type }) => type === "snapshot")) return assertEquals(keysOf(own), before);
      assertEquals([keysOf(own), own.timelines], [keysOf(replica), replica.timelines]);
      saved.delete(undefined);
      assertEquals(saved, before.difference(keysOf(own)));
    }));
  });

  it("takes commits without writes for nothing", () => {
    const disk = first(2);
    const [late, leader] = [restarted(restarted(disk)), write(restarted(disk), 1)];
    assert(hasCommit(findFork(loaded(late), leader), loaded(late).lastWrite));
  });

  it("trusts a later leader of the same timeline with a tail, but not with a commit", () => {
    const leader = first(1), own = write(loaded(leader), 3, { commits: false });
    lead(leader);
    const fork = findFork(own, restarted(write(leader, 0)));
    assert(tailOf(own).every((change) => settlesChange(fork, change)));
    assertEquals(hasCommit(fork, write(own, 0).lastWrite), false);
  });

  it("settles a tail up to the replica's own fork", () => {
    const own = loaded(write(first(), 1, { commits: false })), [change] = tailOf(own);
    const leader = restarted(own);
    lead(own, { minInSync: 2 });
    assert(settlesChange(findFork(own, leader), change));
  });

  it("finds a commit that has replaced the tail from which the leader forked", () => {
    const own = first(1), disk = write(loaded(own), 5, { commits: false });
    lead(own);
    assertEquals(hasCommit(findFork(write(own, 1), restarted(disk)), own.lastWrite), false);
  });

  it("does not trust a leader with the commits of a later epoch", () => {
    const own = first(1), leader = loaded(own);
    assert(hasCommit(findFork(write(own, 1), leader), own.lastWrite));
    lead(own);
    assertEquals(hasCommit(findFork(write(own, 1), leader), own.lastWrite), false);
  });

  it("reaches back for a bounded number of timelines", () => {
    const own = first(1);
    let leader = own;
    for (let i = 0; i < MAX_TIMELINES; i++) leader = restarted(leader);
    assert(hasCommit(findFork(own, leader), own.lastWrite));
    leader = restarted(leader);
    assertEquals(leader.timelines.length, MAX_TIMELINES);
    assertEquals(hasCommit(findFork(own, leader), own.lastWrite), false);
  });

  it("places a replica from before the upgrade by the epochs that both logs remember", async () => {
    const steps = fc.array(fc.tuple(fc.nat(), fc.nat(2), fc.nat(2)), { maxLength: 8 });
    await fc.assert(
      fc.property(steps, fc.nat(), fc.nat(), fc.boolean(), (steps, a, b, isUpgraded) => {
        // A disk is its records. Each step continues an earlier one in an epoch of its own.
        const disks = [[]];
        const replay = (records) => {
          const replica = newReplica();
          for (const record of records) replica.apply(record);
          return replica;
        };
        for (const [i, [from, committed, uncommitted]] of steps.entries()) {
          const records = [...disks[from % disks.length]], replica = replay(records);
          replica.persist = (record) => records.push(record);
          lead(replica, { epoch: i + 1, timelineSource: undefined });
          disks.push([...records], write(replica, committed) && [...records]);
          disks.push(write(replica, uncommitted, { commits: false }) && records);
        }
        const [own, leader] = [a, b].map((i) => replay(disks[i % disks.length]));
        const [kept, tail, keys] = [keysOf(leader), tailOf(own), [...own.entries.keys()]];
        const { lastWrite } = own;
        lead(leader, { epoch: 20 });
        if (isUpgraded) lead(own, { epoch: 21, minInSync: 2 });
        const fork = findFork(own, loaded(write(leader, 30)));
        assertEquals(hasCommit(fork, lastWrite), keys.every((key) => kept.has(key)));
        for (const change of tail) {
          assertEquals(settlesChange(fork, change), kept.has(change.writes[0][0]));
        }
      }),
    );
  });

  it("leaves the root to the appends of a leader that has no timeline yet", () => {
    const own = newReplica(), leader = { epoch: 1, timelines: [] };
    lead(own, { timelineSource: undefined });
    const leaderEnd = { position: Infinity, epoch: 1 };
    assertEquals(findFork(write(own, 2), leader), { ownIndex: Infinity, leaderEnd });
    lead(own);
    assertEquals(findFork(own, leader), { ownIndex: 3, leaderEnd });
  });

  it("remembers a bounded number of those epochs, and none that was truncated", () => {
    const replica = newReplica();
    const put = (position, epoch) => replica.put({ position, epoch, timeMs: 0, writes: [] });
    const ends = () => replica.log.epochEnds.map(({ position, epoch }) => [position, epoch]);
    for (const mark of [[1, 1], [2, 1], [3, 2], [4, 3], [2, 4]]) put(...mark);
    assertEquals(ends(), [[0, 0], [1, 1], [2, 4]]);
    put(2, 1);
    assertEquals(ends(), [[0, 0], [2, 1]]);
    for (let i = 3; i < 100; i++) put(i, i);
    assertEquals([ends().length, ends().at(-2)], [MAX_EPOCH_ENDS, [98, 98]]);
    replica.clear({ position: 7, epoch: 5 });
    assertEquals(ends(), [[7, 5]]);
  });

  it("doubts a fork from before the upgrade, which no timeline records", () => {
    const old = newReplica();
    lead(old, { timelineSource: undefined });
    const [own, leader] = [loaded(write(old, 1)), loaded(old)];
    assertEquals(own.timelines, []);
    assert(hasCommit(findFork(own, restarted(old)), own.lastWrite));
    const upgraded = restarted(write(own, 1));
    assert(hasCommit(findFork(upgraded, restarted(own)), upgraded.lastWrite));
    lead(leader, { timelineSource: undefined });
    assertEquals(
      hasCommit(findFork(upgraded, restarted(write(leader, 5))), upgraded.lastWrite),
      false,
    );
  });
});

describe("a leader", () => {
  const begins = (replica, forkVersion) => {
    const { length } = replica.timelines;
    lead(replica, {}, forkVersion);
    return replica.timelines.length > length;
  };

  it("begins a timeline only where the partition may have gone back in time", () => {
    const replica = newReplica();
    assertEquals([0, 0, 7, 7, 5].map((version) => begins(replica, version)), [
      true,
      false,
      true,
      false,
      true,
    ]);
    replica.mayBeOutdated = true;
    assertEquals([begins(replica, 5), begins(replica, 5)], [true, false]);
    assert(begins(loaded(replica), 5));
  });

  it("begins the first within its epoch, when a member gets a disk", () => {
    const replica = newReplica();
    const leader = lead(replica, { timelineSource: undefined });
    assertEquals(leader.core.history, undefined);
    const timelineSource = { processId: "p", forkVersion: 0 };
    const assignment = { ...leader.core.replicator.assignment, timelineSource };
    for (const _ of [1, 2]) leader.step({ type: "assignment", assignment });
    assertEquals(leader.core.history.timelines.map(({ fork }) => fork), [{
      position: 1,
      epoch: 1,
    }]);
  });

  it("has no history to show until its comparison is over, or once it is deposed", () => {
    const disk = first(1), [replica, follower] = [loaded(disk), loaded(disk)];
    const leader = lead(replica, { inSync: ["a", "b"] });
    assertEquals(leader.core.history, undefined);
    leader.exchange("b", follower);
    assertEquals(
      [leader.core.history.timelines.length, follower.timelines],
      [2, replica.timelines],
    );
    replica.fence(9);
    assertEquals(leader.core.history, undefined);
  });

  it("sends its timelines until they are acknowledged, and again at once on request", () => {
    const disk = first(1), follower = loaded(disk), sent = [];
    const leader = lead(disk, { inSync: ["a", "b"] });
    const exchange = (step) =>
      leader.exchange("b", { step: (append) => (sent.push(!!append.timelines), step(append)) });
    const isDue = () => leader.core.replicator.hasUnsent(0, 0);
    exchange(() => undefined);
    exchange((append) => follower.step(append));
    exchange(() => ({ type: "needsHistory" }));
    assert(isDue());
    exchange(() => ({ type: "needsHistory" }));
    assertEquals([sent, isDue()], [[true, true, false, true], false]);
  });

  it("passes its history on with a snapshot", () => {
    const replica = restarted(first(2));
    const leader = lead(replica, { inSync: ["a", "c"], lagging: ["b"] }, 5);
    const [start] = leader.exchange("b", { step: () => ({ type: "missing", version: 1 }) });
    const copy = newReplica(false);
    copy.step(start);
    assertEquals(
      [copy.timelines, copy.lastWrite, copy.comparedEpoch],
      [replica.timelines.slice(0, 2), { position: 3, epoch: 1 }, start.epoch],
    );
  });

  it("draws another id than a second process with the same log and epoch", () => {
    const disk = first();
    assertNotEquals(restarted(disk).timelines[1].id, restarted(disk).timelines[1].id);
  });
});

describe("a follower with a tail on another timeline", () => {
  /** Both logs have two changes of epoch 2 after the same commit, but not the same ones. */
  function forked() {
    const disk = first(1), own = loaded(disk), replica = write(restarted(disk), 1);
    lead(own, { minInSync: 2 });
    const { timelines, epoch, log } = replica;
    const append = { type: "append", epoch, previous: log.markAt(2), commitIndex: 4, timelines };
    return { own: write(own, 1, { commits: false }), replica, append };
  }

  it("commits none of it for a client or a leader whose marks are the same", () => {
    const { own, replica, append } = forked();
    assertEquals(own.log.markAt(4), replica.log.markAt(4));
    assertEquals(own.step({ ...append, changes: [] }).matchIndex, 2);
    assertEquals([own.learnCommit(own.log.markAt(3)), own.log.commitIndex], [false, 2]);
  });

  it("replaces it by the leader's changes", () => {
    const { own, replica, append } = forked();
    own.step({ ...append, changes: replica.log.after(2, Infinity) });
    assertEquals([keysOf(own), own.timelines], [keysOf(replica), replica.timelines]);
    assert(own.learnCommit(own.log.markAt(4)));
  });
});

describe("the change that begins a timeline", () => {
  const [timeline] = first().timelines;
  const change = { position: 1, writes: [], result: encodeTimeline(timeline) };

  it("is told from a caller's result, and from one at another position", () => {
    assertEquals(timelineOf(change), timeline);
    for (const other of [{ request: ["c", 1, 1] }, { position: 2 }, { result: null }]) {
      assertEquals(timelineOf({ ...change, ...other }), undefined);
    }
  });

  it("is ignored if it is malformed", async () => {
    const tag = change.result.slice(0, change.result.indexOf("{"));
    await fc.assert(fc.property(fc.oneof(fc.string(), fc.json()), (text) => {
      assertEquals(timelineOf({ ...change, result: tag + text }), undefined);
    }));
  });
});
