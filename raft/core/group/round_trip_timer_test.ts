import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { sent, Solo } from "../rules/_harness_solo.ts";
import { RoundTripTimer } from "./round_trip_timer.ts";

describe("RoundTripTimer", () => {
  it("times one message at a time, whatever is sent meanwhile", () => {
    const timer = new RoundTripTimer();
    timer.sent(1, 0);
    timer.sent(2, 10);
    timer.acknowledged(1, 30);
    assertEquals(timer.times, { count: 1, sumMs: 30 });
    timer.sent(3, 35);
    timer.acknowledged(2, 40);
    timer.acknowledged(3, 65);
    assertEquals(timer.times, { count: 2, sumMs: 60 });
  });

  it("does not count one whose answer was lost, nor one that never left", () => {
    const timer = new RoundTripTimer();
    timer.acknowledged(0, 5);
    timer.acknowledgedThrough(9, 5);
    timer.sent(1, 10);
    timer.acknowledged(2, 1_000);
    assertEquals(timer.times, { count: 0, sumMs: 0 });
    timer.sent(3, 1_000);
    timer.acknowledged(3, 1_002);
    assertEquals(timer.times, { count: 1, sumMs: 2 });
  });
});

describe("a leader times its members", () => {
  const times = (solo: Solo, of: "appendTimes" | "heartbeatTimes") =>
    solo.core.status.progress.map((peer) => [peer.id, peer[of].count, peer[of].sumMs]);

  it("from an append until its entries are on their disks", () => {
    const solo = new Solo();
    solo.leadAndCommit();
    solo.acknowledge("c");
    assertEquals(times(solo, "appendTimes"), [["b", 0, 0], ["c", 0, 0]]);
    solo.propose("x");
    const first = solo.core.status.lastIndex;
    solo.now += 5;
    solo.propose("y");
    solo.now += 2;
    solo.acknowledge("b", first);
    solo.now += 20;
    solo.acknowledge("c"); // both at once
    solo.acknowledge("c");
    assertEquals(times(solo, "appendTimes"), [["b", 1, 7], ["c", 1, 27]]);
  });

  it("but not through a loss", () => {
    const solo = new Solo();
    solo.leadAndCommit();
    solo.propose("x");
    solo.step({ type: "unreachable", node: "b" });
    solo.now += 900;
    solo.acknowledge("b");
    assertEquals(times(solo, "appendTimes"), [["b", 0, 0], ["c", 0, 0]]);
    solo.propose("y");
    solo.now += 3;
    solo.acknowledge("b");
    assertEquals(times(solo, "appendTimes"), [["b", 1, 3], ["c", 0, 0]]);
  });

  it("from a heartbeat until its answer, also where that takes longer than the next heartbeat", () => {
    const solo = new Solo();
    solo.leadAndCommit();
    const beat = () => sent(solo.wait(100), "heartbeat")[0]!.round;
    const answer = (from: string, round: number) =>
      solo.receive({ type: "heartbeatReply", from, term: solo.core.status.term, round });
    const one = beat();
    const two = beat();
    solo.now += 30;
    answer("b", one);
    answer("c", two); // the first one was lost
    assertEquals(times(solo, "heartbeatTimes"), [["b", 1, 130], ["c", 0, 0]]);
    solo.now -= 30;
    const three = beat();
    answer("b", two);
    solo.now += 40;
    for (const from of ["b", "c"]) answer(from, three);
    assertEquals(times(solo, "heartbeatTimes"), [["b", 2, 170], ["c", 1, 40]]);
  });
});
