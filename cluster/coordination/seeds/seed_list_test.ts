// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { systemClock } from "../../../kit/clock.ts";
import { DiscoveryHistory } from "../core/bootstrap/evidence.ts";
import { SeedList } from "./seed_list.ts";

/** Whether a minute of a source's lists proves that an address outside them has no member. */
async function provesAbsence(more) {
  const found = Promise.withResolvers();
  const list = new SeedList({
    clock: systemClock(),
    logger: console,
    addr: "10.0.0.1:1",
    seeds: [],
    discovery: { source: "test", discover: () => Promise.resolve(["10.0.0.1:1"]), ...more },
    hasQuorum: () => false,
    listed: (seeds) => seeds.addrs.length > 0 && found.resolve(seeds),
  });
  list.start();
  const seeds = await found.promise;
  list.stop();
  const history = new DiscoveryHistory();
  for (let ms = 0; ms <= 60_000; ms += 1_000) history.add(seeds, ms);
  return history.lacks("10.0.0.2:1", 60_000);
}

describe("SeedList", () => {
  it("never takes a member for gone because a supplementary source omits it", async () => {
    assertEquals(await provesAbsence({}), true);
    assertEquals(await provesAbsence({ isSupplementary: true }), false);
  });
});
