// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { newReplica, TestLeader } from "../core/_harness.ts";
import { operation } from "../core/operation.ts";
import { OwnWrites } from "./own_writes.ts";

const KEY = "store\0key";

function withUncommittedWrite() {
  const replica = newReplica();
  replica.put({ position: 1, epoch: 1, timeMs: 0, writes: [[KEY, "1"]] });
  return replica;
}

describe("OwnWrites", () => {
  it("leaves a key evictable if its write is acknowledged after this member became the leader", () => {
    const replica = withUncommittedWrite();
    const leader = new TestLeader(replica, { epoch: 2, inSync: ["a", "b"] });
    const ownWrites = new OwnWrites({ replica: () => replica });
    const follower = withUncommittedWrite();
    leader.request(operation("get", KEY));
    ownWrites.add(0, { position: 1, epoch: 1 });
    const early = ownWrites.readable(0);
    leader.exchange("b", follower);
    assertEquals(ownWrites.readable(0).entries.get(KEY).text, "1");
    leader.step({ type: "discard", keys: [KEY] });
    leader.exchange("b", follower);
    assertEquals(replica.entries.get(KEY).text, null);
    assertEquals(early, undefined);
  });

  it("covers a write without a position that is acknowledged just before the replica is promoted", () => {
    const replica = withUncommittedWrite();
    let isInSync = false;
    const ownWrites = new OwnWrites({ replica: () => isInSync ? replica : undefined });
    ownWrites.add(0, { position: 0, epoch: 0 });
    isInSync = true;
    assertEquals(ownWrites.readable(0) === replica, false);
    replica.commit(1);
    assertEquals(ownWrites.readable(0) === replica, true);
  });
});
