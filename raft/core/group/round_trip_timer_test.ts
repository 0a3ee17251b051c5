// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { sent, Solo } from "../rules/_harness_solo.ts";
import { RoundTripTimer } from "./round_trip_timer.ts";

describe("RoundTripTimer", () => {
  it("samples one message at a time", () => {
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

  it("ignores lost responses and messages that were never sent", () => {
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

describe("a leader's round-trip times", () => {
  const times = (solo: Solo, of: "appendTimes" | "heartbeatTimes") =>
    solo.core.status.progress.map((peer) => [peer.id, peer[of].count, peer[of].sumMs]);

  it("measure an append until its acknowledgement", () => {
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
    solo.acknowledge("c"); // acknowledges both appends
    solo.acknowledge("c");
    assertEquals(times(solo, "appendTimes"), [["b", 1, 7], ["c", 1, 27]]);
  });

  it("exclude appends that may have been lost", () => {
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

  it("measure a heartbeat until its response, even beyond the next heartbeat", () => {
    const solo = new Solo();
    solo.leadAndCommit();
    const beat = () => sent(solo.wait(100), "heartbeat")[0]!.round;
    const respond = (from: string, round: number) =>
      solo.receive({ type: "heartbeatReply", from, term: solo.core.status.term, round });
    const one = beat();
    const two = beat();
    solo.now += 30;
    respond("b", one);
    respond("c", two); // the first response was lost
    assertEquals(times(solo, "heartbeatTimes"), [["b", 1, 130], ["c", 0, 0]]);
    solo.now -= 30;
    const three = beat();
    respond("b", two);
    solo.now += 40;
    for (const from of ["b", "c"]) respond(from, three);
    assertEquals(times(solo, "heartbeatTimes"), [["b", 2, 170], ["c", 1, 40]]);
  });
});
