// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Isolation } from "./isolation.ts";

function withTurn(stalledAfterMs = 1) {
  const [isolation, owner, other] = [new Isolation(), { isBusy: false }, { isBusy: true }];
  isolation.workers.add(owner).add(other);
  const turn = isolation.request(owner, stalledAfterMs, 0);
  const scopeAt = (ms, worker = owner) => isolation.request(worker, 1, ms)?.scope;
  return { isolation, owner, other, turn, scopeAt };
}

describe("the isolation of suspects", () => {
  it("gives one turn at a time, until it ends or expires", () => {
    for (const [stalledAfterMs, endMs] of [[1, 600_000], [60_000, 1_200_000]]) {
      const { isolation, owner, other, turn, scopeAt } = withTurn(stalledAfterMs);
      isolation.started(turn);
      isolation.withdraw(owner);
      assert(!isolation.holdsClaim(1) && !scopeAt(1) && !scopeAt(endMs - 1, other));
      const next = isolation.request(other, 1, endMs);
      isolation.end(turn, endMs);
      assert(!scopeAt(endMs));
      isolation.end(next, endMs);
      assert(scopeAt(endMs));
    }
  });

  it("polls while it drains, and then rests for as long as it has held claims", () => {
    const { isolation, other, turn, scopeAt } = withTurn();
    isolation.drain(turn, 100);
    isolation.withdraw(other);
    assertEquals([scopeAt(599), scopeAt(600, other), scopeAt(600)], [
      undefined,
      undefined,
      "suspect",
    ]);
    isolation.drain(turn, 600);
    other.isBusy = false;
    assertEquals(scopeAt(601), "alone");
    isolation.started(turn);
    assert(isolation.holdsClaim(602));
    isolation.end(turn, 1_100);
    assert(!isolation.holdsClaim(1_100) && !scopeAt(2_099) && scopeAt(2_100));
  });

  it("bounds the drain and the hold, and does not rest if no claim waited", () => {
    const { isolation, turn, scopeAt } = withTurn();
    isolation.drain(turn, 0);
    assertEquals(scopeAt(29_500), "alone");
    assert(!isolation.holdsClaim(59_500));
    isolation.end(turn, 59_500);
    assert(scopeAt(59_500));
  });

  it("ends the hold if a poll gets a suspect that need not run alone", () => {
    const { isolation, turn, scopeAt } = withTurn();
    isolation.drain(turn, 0);
    scopeAt(500);
    isolation.started(turn);
    assert(!isolation.holdsClaim(500));
  });
});
