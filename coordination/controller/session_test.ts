// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { VirtualClock } from "../../tests/support/virtual_clock.ts";
import { Log, profile } from "../core/_harness.ts";
import { MemberSession } from "./session.ts";

/** The renewals of one lease, in a session that is open and has had no slow turn. */
async function renewals({ voters, hasSlowHops }) {
  const clock = new VirtualClock();
  const log = new Log().bootstrap();
  const number = log.join("a~1", {}, "process");
  const status = { term: 5, config: { voters: Array(voters).fill("voter") } };
  const sent = [];
  const session = new MemberSession({
    clock,
    wallMs: () => clock.now(),
    random: () => 0,
    leaseMs: 1_000,
    hasSlowHops,
    turns: { turnListeners: new Set(), close() {} },
    profile: () => profile("a:1"),
    sessionChanged() {},
  }, {
    member: "a~1",
    state: log.state,
    group: { cluster: log.state.cluster, node: { status } },
  }, {
    request: (request) => (sent.push(request), Promise.resolve({ type: "session", number })),
  });
  session.renew();
  for (let step = 0; step < 40; step++) {
    if (step === 20) sent.length = 0;
    await clock.advance(50);
  }
  session.close();
  return sent.map(({ term }) => term);
}

describe("a session's renewals", () => {
  it("are twice as frequent, and carry the term, with slow hops among three voters", async () => {
    assertEquals(await renewals({ voters: 3, hasSlowHops: true }), Array(8).fill(5));
    for (const options of [{ voters: 3 }, { voters: 4, hasSlowHops: true }]) {
      assertEquals(await renewals(options), Array(4).fill(undefined));
    }
  });
});
