// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Isolation } from "./isolation.ts";

function withTurn(stalledAfterMs = 1) {
  const [isolation, owner, other] = [new Isolation(), { isBusy: false }, { isBusy: true }];
  isolation.workers.add(owner).add(other);
  const permit = isolation.request(owner, stalledAfterMs, 0);
  const scopeAt = (ms, worker = owner) => isolation.request(worker, 1, ms)?.scope;
  return { isolation, owner, other, permit, scopeAt };
}

describe("the isolation of suspects", () => {
  it("gives one permit at a time, until it ends or expires", () => {
    for (const [stalledAfterMs, endMs] of [[1, 600_000], [60_000, 1_200_000]]) {
      const { isolation, owner, other, permit, scopeAt } = withTurn(stalledAfterMs);
      isolation.started(permit);
      isolation.withdraw(owner);
      assert(!isolation.holdsClaim(1) && !scopeAt(1) && !scopeAt(endMs - 1, other));
      const next = isolation.request(other, 1, endMs);
      isolation.end(permit, endMs);
      assert(!scopeAt(endMs));
      isolation.end(next, endMs);
      assert(scopeAt(endMs));
    }
  });

  it("polls while it drains, and then rests for as long as it has held claims", () => {
    const { isolation, other, permit, scopeAt } = withTurn();
    isolation.drain(permit, 100);
    isolation.withdraw(other);
    assertEquals(
      [scopeAt(599), scopeAt(600, other), scopeAt(600)],
      [undefined, undefined, "suspect"],
    );
    isolation.drain(permit, 600);
    other.isBusy = false;
    assertEquals(scopeAt(601), "alone");
    isolation.started(permit);
    assert(isolation.holdsClaim(602));
    isolation.end(permit, 1_100);
    assert(!isolation.holdsClaim(1_100) && !scopeAt(2_099) && scopeAt(2_100));
  });

  it("bounds the drain and the hold, and does not rest if no claim waited", () => {
    const { isolation, permit, scopeAt } = withTurn();
    isolation.drain(permit, 0);
    assertEquals(scopeAt(29_500), "alone");
    assert(!isolation.holdsClaim(59_500));
    isolation.end(permit, 59_500);
    assert(scopeAt(59_500));
  });

  it("ends the hold if a poll gets a suspect that need not run alone", () => {
    const { isolation, permit, scopeAt } = withTurn();
    isolation.drain(permit, 0);
    scopeAt(500);
    isolation.started(permit);
    assert(!isolation.holdsClaim(500));
  });
});
