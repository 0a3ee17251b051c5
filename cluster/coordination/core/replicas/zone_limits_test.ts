// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Log, settle } from "../_harness.ts";
import { planOf } from "./planning.ts";
import { Rebalancer } from "./rebalancer.ts";
import { ZoneLimits } from "./zone_limits.ts";
import { limitedZones, replicaCountOf } from "./zone_shares.ts";

/** A cluster of 12 partitions with budgets of 1,200 bytes. Each letter is a member in that zone. */
class Site {
  log = new Log().bootstrap(12);
  limits = new ZoneLimits();
  nowMs = 0;
  budgets = {};
  silent = [];
  quotas = [];

  constructor(zones = "aaabbbc", weight = 1) {
    for (const [i, zone] of [...zones].entries()) this.join(zone + i, weight);
    this.log.do({ type: "upgrade", level: 7 });
    this.settle();
  }

  join(name, weight = 1) {
    this.log.join(`${name}~1`, { zone: name[0], weight, protocols: [1, 7] });
  }

  settle() {
    settle(this.log, new Rebalancer(0, 0, 0), this.nowMs);
  }

  /** Reports a size for each partition once a second, and returns the limits that were committed. */
  run(seconds, bytes) {
    const committed = [];
    for (let i = 0; i < seconds; i++) {
      this.nowMs += 1_000;
      const partitions = this.log.state.partitions.map((one) => ({ ...one, storeGeneration: 1 }));
      const state = { ...this.log.state, partitions };
      const sizes = partitions.map((
        _,
        id,
      ) => [id, bytes[id] ?? bytes, ...this.quotas.map(() => bytes)]);
      for (const member of state.members.filter(({ name }) => !this.silent.includes(name))) {
        const budgetBytes = this.budgets[member.zone] ?? 1_200;
        this.limits.sizes.record(state, member, { budgetBytes, quotas: this.quotas, sizes });
      }
      const command = this.limits.next(state, this.nowMs, () => planOf(state));
      if (command === undefined) continue;
      committed.push(`${command.zone} ${command.limit ?? "none"}`);
      this.log.do(command);
      this.settle();
    }
    return committed;
  }
}

describe("ZoneLimits", () => {
  it("limits a zone from 90 % of a budget to 75 %, down to the even share", () => {
    const site = new Site();
    assertEquals(site.run(2, 89), []);
    assertEquals(site.run(2, 91), ["c 9"]);
    assertEquals([replicaCountOf(site.log.state, "c6"), limitedZones(site.log.state)], [9, ["c"]]);
    assertEquals([site.run(40, 119), site.run(40, 91)], [[], []]);
    assertEquals([site.run(2, 121), site.run(2, 175), site.run(2, 500)], [["c 7"], ["c 5"], []]);
  });

  it("counts per unit of weight", () => {
    const site = new Site("aaabbbc", 2);
    assertEquals([site.run(2, 140), site.run(31, 110)], [["c 3"], ["c 4"]]);
    assertEquals(replicaCountOf(site.log.state, "c6"), 8);
  });

  it("keeps a limit that only a store's maxBytes requires", () => {
    const site = new Site();
    site.quotas = [["store s", 120]];
    assertEquals([site.run(40, 14), site.run(31, 7)], [["c 6"], ["c none"]]);
  });

  it("forgets the budget of a member that is gone", () => {
    const site = new Site();
    site.run(1, 1);
    const { sizes } = site.limits;
    const state = { ...site.log.state, members: site.log.state.members.slice(1) };
    sizes.record(state, state.members[0], { budgetBytes: 1, quotas: [], sizes: [] });
    assertEquals(["a0", "c6"].map((name) => sizes.demandsOn(state, name)?.length), [undefined, 1]);
  });

  it("leaves equal zones, two zones, and a member with the most room alone", () => {
    for (const zones of ["aabbcc", "aaaab", "abc"]) assertEquals(new Site(zones).run(2, 190), []);
    const site = new Site();
    site.budgets.c = 3_700;
    assertEquals(site.run(2, 290), []);
  });

  it("limits each small zone by its own budget", () => {
    const site = new Site("aaaabc");
    site.budgets.b = 1_500;
    assertEquals([site.run(3, 110), site.run(3, 120)], [["c 8"], ["b 9"]]);
    assertEquals(limitedZones(site.log.state), ["b", "c"]);
  });

  it("raises a limit after 30 s of room, and waits longer after a relapse", () => {
    const site = new Site();
    for (const [holdSeconds, calmMs] of [[30, 0], [60, 0], [120, 1e6], [30, 0]]) {
      assertEquals(site.run(1, 140), ["c 6"]);
      assertEquals([site.run(20, 74), site.run(1, 140), site.run(holdSeconds, 74)], [[], [], []]);
      assertEquals([site.run(1, 74), replicaCountOf(site.log.state, "c6")], [["c none"], 12]);
      site.nowMs += calmMs;
    }
  });

  it("does not take back a large partition that has moved away", () => {
    for (const large of [0, 5, 11]) {
      assertEquals(new Site().run(70, Array(12).fill(50).with(large, 580)), ["c 7"]);
    }
  });

  it("sets no limit while the large partitions are on different members", () => {
    const site = new Site("aaabbbcc");
    const firstOn = (name) =>
      planOf(site.log.state).replicas.findIndex((all) => all.includes(name));
    const sizes = Array(12).fill(1).with(firstOn("c6"), 700).with(firstOn("c7"), 700);
    assertEquals(site.run(2, sizes), []);
  });

  it("keeps a limit in a new term until all sizes are known", () => {
    const site = new Site();
    site.run(1, 140);
    site.limits = new ZoneLimits();
    site.silent = ["a0"];
    assertEquals(site.run(40, 10), []);
    site.silent = [];
    assertEquals(site.run(31, 10), ["c none"]);
  });

  it("returns to three zones at once when the zone gets a member", () => {
    const site = new Site();
    site.run(1, 140);
    site.join("c7");
    assertEquals([limitedZones(site.log.state), site.run(31, 140)], [[], ["c none"]]);
  });
});
