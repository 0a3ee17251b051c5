// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { VirtualClock } from "../../tests/support/virtual_clock.ts";
import { Log, profile } from "../core/_harness.ts";
import { MemberSession } from "./session.ts";

/** The renewals of one lease, in a session that is open and has had no slow turn. */
async function renewals({ voters, hasSlowHops, leaseMs = 1_000 }) {
  const clock = new VirtualClock();
  const log = new Log().bootstrap();
  const number = log.join("a~1", {}, "process");
  const status = { term: 5, config: { voters: Array(voters).fill("voter") } };
  const sent = [];
  const session = new MemberSession({
    clock,
    wallMs: () => clock.now(),
    random: () => 0,
    leaseMs,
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
    await clock.advance(leaseMs / 20);
  }
  const heldMs = session.untilMs - session.lastContactMs;
  session.close();
  return { terms: sent.map(({ term }) => term), askedMs: sent.at(-1).profile.leaseMs, heldMs };
}

describe("a session's renewals", () => {
  it("are twice as frequent, and carry the term, with slow hops among three voters", async () => {
    assertEquals((await renewals({ voters: 3, hasSlowHops: true })).terms, Array(8).fill(5));
    for (const options of [{ voters: 3 }, { voters: 4, hasSlowHops: true }]) {
      assertEquals((await renewals(options)).terms, Array(4).fill(undefined));
    }
  });

  it("ask for a longer lease with slow hops, and hold it for less than they ask", async () => {
    for (
      const [leaseMs, hasSlowHops, expectedMs] of [
        [2_500, false, 2_500],
        [2_500, true, 3_500],
        [1_000, true, 1_400],
        [3_000, true, 3_500],
        [5_000, true, 5_000],
      ]
    ) {
      const { askedMs, heldMs } = await renewals({ voters: 3, hasSlowHops, leaseMs });
      assertEquals(askedMs, expectedMs);
      assert(heldMs > 0.85 * expectedMs && heldMs < expectedMs, `${heldMs} of ${expectedMs} ms`);
    }
  });
});
