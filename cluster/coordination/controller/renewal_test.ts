// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { VirtualClock } from "../../../tests/support/virtual_clock.ts";
import { Log, profile } from "../core/_harness.ts";
import { MIN_PROTOCOL } from "../core/levels.ts";
import { SessionRenewal } from "./renewal.ts";
import { timingOf } from "../core/timing.ts";

/** The renewals of one lease, in a session that is open. Every fourth step ends a turn of `blockedMs`. */
async function renewals({ hasSlowHops, leaseMs = 1_000, blockedMs = 0 }) {
  const clock = new VirtualClock();
  const log = new Log().bootstrap();
  log.do({ type: "upgrade", level: MIN_PROTOCOL });
  const number = log.join("a~1", { protocols: [MIN_PROTOCOL, MIN_PROTOCOL] }, "process");
  const sent = [], turnListeners = new Set();
  const session = new SessionRenewal({
    clock,
    wallMs: () => clock.now(),
    random: () => 0,
    leaseMs,
    hasSlowHops,
    turns: { turnListeners },
    profile: () => profile("a:1"),
    sessionChanged() {},
    timing: timingOf(leaseMs),
    identity: {
      name: { value: "a" },
      member: "a~1",
      state: log.state,
      group: { cluster: log.state.cluster, term: 5 },
    },
    controller: {
      request: (request) => (sent.push(request), Promise.resolve({ type: "session", number })),
    },
  }, () => {});
  session.renew();
  for (let step = 0; step < 40; step++) {
    if (step === 20) sent.length = 0;
    await clock.advance(leaseMs / 20);
    if (step % 4 === 0) turnListeners.forEach((listener) => listener(blockedMs));
  }
  const heldMs = session.lease.untilMs - session.lastContactMs;
  session.abandon();
  return { terms: sent.map(({ term }) => term), askedMs: sent.at(-1).profile.leaseMs, heldMs };
}

describe("a session's renewals", () => {
  it("are four in a lease, and carry the term", async () => {
    assertEquals((await renewals({})).terms, Array(4).fill(5));
  });

  it("follow each slow turn", async () => {
    assertEquals((await renewals({ blockedMs: 200 })).terms.length, 5);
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
      const { askedMs, heldMs } = await renewals({ hasSlowHops, leaseMs });
      assertEquals(askedMs, expectedMs);
      assert(heldMs > 0.85 * expectedMs && heldMs < expectedMs, `${heldMs} of ${expectedMs} ms`);
    }
  });
});
