// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { commitCheck, diskCheck } from "./log_checks.ts";
import { raftId } from "./raft_id.ts";

const LEASE_MS = 1_000;

function leader(names = "abc") {
  const voters = [...names].map((name) => raftId(`${name}~1`, "cluster"));
  const status = { role: "leader", lastIndex: 9, commitIndex: 5, config: { voters } };
  const mustStepDown = commitCheck({ status }, LEASE_MS);
  let nowMs = 0;
  /** Leads until it steps down, for at most 20 leases. Returns how many that took. */
  function lead(unreachable, holdsLease, eachCheck = () => {}) {
    const check = () =>
      mustStepDown([...unreachable].map((name) => `${name}~1`), holdsLease, nowMs);
    assertEquals(check(), false);
    status.role = "leader";
    for (let checks = 0; checks <= 80; checks++, nowMs += LEASE_MS / 4) {
      eachCheck();
      if (!check()) continue;
      status.role = "follower";
      return checks / 4;
    }
  }
  return { status, lead };
}

describe("a leader whose commits have stopped", () => {
  it("steps down after a lease if the voters that it cannot reach are a majority", () => {
    assertEquals(leader().lead("bc", true), 1);
    assertEquals(leader("abcde").lead("bcd", true), 1);
  });

  it("keeps granting leases if no other could be elected", () => {
    assertEquals(leader().lead("b", true), undefined);
    assertEquals(leader("abcd").lead("bcx", true), undefined);
    assertEquals(leader("ab").lead("b", false), undefined);
  });

  it("steps down without a lease, after twice as long each time until it commits", () => {
    const { status, lead } = leader();
    assertEquals([lead("", false), lead("", false), lead("", false)], [2, 4, 8]);
    status.commitIndex++;
    assertEquals(lead("", false), 2);
  });

  it("is not one that commits slowly, or has nothing to commit", () => {
    const slow = leader(), idle = leader();
    const advance = () => (slow.status.commitIndex++, slow.status.lastIndex++);
    assertEquals(slow.lead("bc", false, advance), undefined);
    idle.status.commitIndex = idle.status.lastIndex;
    assertEquals(idle.lead("bc", false), undefined);
  });
});

describe("a log whose disk has stopped", () => {
  /** When it counts as hung within 20 s, and how many transfers the node has begun by then. */
  function hang(status, leaseMs = LEASE_MS) {
    let transfers = 0;
    const transferLeadership = () => (transfers++, Promise.reject(new Error("no successor")));
    const check = diskCheck({ status, transferLeadership }, leaseMs);
    for (let nowMs = 0; nowMs <= 20_000; nowMs += LEASE_MS / 4) {
      if (check(nowMs)) return { nowMs, transfers };
    }
  }
  const follower = { role: "follower", durableIndex: 5, commitIndex: 5, lastIndex: 6 };

  it("hangs after five seconds or a lease, whichever is longer", () => {
    assertEquals(hang(follower), { nowMs: 5_000, transfers: 0 });
    assertEquals(hang(follower, 8_000), { nowMs: 8_000, transfers: 0 });
    assertEquals(hang({ ...follower, durableIndex: 6 }), undefined);
  });

  it("costs a leader its role only if the others commit without it", () => {
    const leading = { ...follower, role: "leader" };
    assertEquals(hang(leading), undefined);
    assertEquals(hang({ ...leading, commitIndex: 6 }), { nowMs: 5_000, transfers: 1 });
  });
});
