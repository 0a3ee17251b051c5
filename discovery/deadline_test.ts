// @ts-nocheck: test code
import { assertEquals, assertMatch } from "@std/assert";
import { describe, it } from "node:test";
import { VirtualTime } from "../raft/node/_harness_nodes.ts";
import { FAULTS } from "../tests/support/user_code.ts";
import { DISCOVERY_TIMEOUT_MS, withDeadline } from "./deadline.ts";
import { joinedPeers } from "./joined_peers.ts";
import { staticPeers } from "./static_peers.ts";

const PEER = "10.0.0.1:80";
const never = FAULTS["never settles"];
const silent = { source: "silent", discover: never };
const resolver = { resolve4: never, resolve6: never };

/** Calls a source as a member does. */
async function discover(discovery) {
  const [clock, failures] = [new VirtualTime(), []];
  const onFailure = ({ source, error }) => failures.push(`${source}: ${error.message}`);
  const call = (signal) => discovery.discover({ signal, onFailure });
  const found = await clock.value(withDeadline(call, { clock, timeoutMs: DISCOVERY_TIMEOUT_MS }));
  return { found, failures };
}

describe("a part of a discovery that never answers", () => {
  for (
    const [name, discovery, failure] of [
      ["a source", joinedPeers(silent, staticPeers([PEER])), "silent: No answer within 8000 ms"],
      [
        "a source of a source",
        joinedPeers(joinedPeers(silent, staticPeers([PEER])), staticPeers([])),
        "silent: No answer within 6400 ms",
      ],
      [
        "a name",
        staticPeers(["a.test:80", PEER], { resolver }),
        "a.test:80: No answer within 8000 ms",
      ],
      [
        "a name of a source",
        joinedPeers(staticPeers(["a.test:80", PEER], { resolver })),
        "a.test:80: No answer within 6400 ms",
      ],
    ]
  ) {
    it(`costs no other part if it is ${name}`, async () => {
      assertEquals(await discover(discovery), { found: [PEER], failures: [failure] });
    });
  }

  it("has its signal aborted", async () => {
    let given;
    const own = { source: "own", discover: ({ signal }) => (given = signal, never()) };
    await discover(joinedPeers(own, staticPeers([PEER])));
    assertEquals(given.aborted, true);
  });
});

describe("a source of joinedPeers() that returns a wrong type", () => {
  for (const result of [undefined, PEER, [null], [{ host: "a" }]]) {
    it(`is reported for ${JSON.stringify(result)}, and the others count`, async () => {
      const own = { source: "own", discover: () => Promise.resolve(result) };
      const { found, failures } = await discover(joinedPeers(own, staticPeers([PEER])));
      assertEquals([found, failures.length], [[PEER], 1]);
      assertMatch(failures[0], /^own: Cannot discover peers as /);
    });
  }
});

describe("a user's resolver", () => {
  it("may throw for one family, and answer for the other without a promise", async () => {
    const own = { resolve4: () => ["10.0.0.1"], resolve6: FAULTS.throws };
    assertEquals(await staticPeers(["a.test:80"], { resolver: own }).discover(), [PEER]);
  });
});
