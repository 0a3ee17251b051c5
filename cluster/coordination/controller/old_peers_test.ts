// @ts-nocheck: test code
import { assertEquals, assertMatch } from "@std/assert";
import { describe, it } from "node:test";
import { VirtualClock } from "../../../tests/support/virtual_clock.ts";
import { OldHandshakeError } from "../../../transport/rpc/secret.ts";
import { Log, profile } from "../core/_harness.ts";
import { OldPeers } from "./old_peers.ts";

function setUp(log = new Log()) {
  const clock = new VirtualClock(), asked = [], refusals = [];
  const peers = new OldPeers({
    clock,
    profile: () => profile("own:1"),
    state: () => log.state,
    addrs: () => ["own:1", "seed:1"],
    ask(addr) {
      asked.push(addr);
      return Promise.reject(addr === "old:1" ? new OldHandshakeError(addr, "old") : new Error());
    },
    graceMs: 3_000,
    refuse: ({ message }) => refusals.push([clock.now(), message]),
  });
  return { clock, peers, asked, refusals };
}

describe("OldPeers", () => {
  it("asks a suspect twice a second, and fails the start when it has been old for 3 s", async () => {
    const { clock, peers, asked, refusals } = setUp();
    const startedMs = clock.now();
    while (refusals.length === 0 && clock.now() < startedMs + 10_000) {
      peers.suspect("old:1");
      await clock.advance(0);
      await clock.advance(100);
    }
    assertEquals(asked, Array(7).fill(["seed:1", "old:1"]).flat());
    assertEquals(refusals[0][0] - startedMs, 3_000);
    assertMatch(refusals[0][1], /below 9 \(old:1\)/);
  });

  it("names the members whose records hold the level down, if it knows them", () => {
    const log = new Log().bootstrap();
    log.join("a~1", { protocols: [1, 9] });
    log.join("b~1", { protocols: [1, 8] });
    assertMatch(setUp(log).peers.wait, /start b with 0\.9\.0/);
    assertMatch(setUp().peers.wait, /start any member of an earlier release with 0\.9\.0/);
  });
});
