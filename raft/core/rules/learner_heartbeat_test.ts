// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { beat, leader } from "./_harness_reads.ts";
import { sent } from "./_harness_solo.ts";

describe("learnerHeartbeatMs", () => {
  it("skips a caught-up learner until the interval elapses or it lags", () => {
    const solo = leader({ options: { learnerHeartbeatMs: 250 } });
    solo.step({
      type: "changeConfig",
      proposal: 1,
      change: {
        type: "change",
        transition: "auto",
        changes: [{ type: "addLearner", id: "d", address: "d:1" }],
      },
    });
    solo.flush();
    for (const id of "bcd") solo.acknowledge(id);
    const round = () =>
      sent(solo.wait(100), "heartbeat").map(({ to, round }) => (beat(solo, round, to), to)).join(
        "",
      );
    assertEquals([round(), round(), round(), round()], ["bcd", "bc", "bc", "bcd"]);
    solo.propose("x");
    assertEquals(round(), "bcd");
  });
});
