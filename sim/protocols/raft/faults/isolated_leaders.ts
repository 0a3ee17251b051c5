import { between, chance, oneOf } from "../../../draw.ts";
import { numberOf } from "../../../fault.ts";
import { type GroupFault, type GroupSite, repeated } from "./group_site.ts";
import { clockRates } from "../process/machine_clock.ts";

/** Isolates successive leaders, which keep receiving requests while they still act as leader. */
export const isolatedLeaders: GroupFault = {
  name: "isolatedLeaders",
  weight: 6,
  draw: (random, { maxDurationMs }) => ({
    forMs: between(random, 2000, maxDurationMs),
    details: {
      everyMs: oneOf(random, [500, 1000, 3000]),
      // Both directions, outbound only or inbound only.
      ways: between(random, 0, 2),
      // Whether one peer is isolated together with the leader.
      company: between(random, 0, 1),
    },
  }),
  begin: (site, { details }) => {
    const { cluster, random, nodes } = site;
    const ways = numberOf(details, "ways");
    let heal = (): void => {};
    const stop = repeated(site, numberOf(details, "everyMs"), () => {
      heal();
      const slot = cluster.leader?.slot;
      if (slot === undefined) return;
      if (site.leaseDrift !== undefined) stressLease(site, slot, site.leaseDrift);
      const island = new Set([slot]);
      if (numberOf(details, "company") === 1) island.add(between(random, 0, nodes - 1));
      heal = cluster.network.conditions.begin({
        cut: true,
        covers: (from, to) =>
          (ways !== 2 && island.has(from) && !island.has(to)) ||
          (ways !== 1 && !island.has(from) && island.has(to)),
      });
    });
    return () => {
      stop();
      heal();
    };
  },
};

/**
 * Creates the worst case for lease reads on an isolated leader: its clock runs as slowly as allowed
 * and the others as fast, a peer keeps campaigning (sometimes after a leadership transfer), and
 * clients keep reading from the old leader.
 */
function stressLease(site: GroupSite, slot: number, leaseDrift: number): void {
  const { cluster, random, later, electionMs } = site;
  const rateOf = clockRates(leaseDrift);
  cluster.setRates(cluster.machines.map((_, other) => rateOf(other === slot ? -1 : 1)));
  const leader = cluster.at(slot)!;
  const others = cluster.running.filter((process) => process !== leader);
  if (others.length === 0) return;
  const { id, slot: candidate } = oneOf(random, others);
  if (chance(random, 0.3)) leader.feed({ type: "transferLeadership", to: id });
  // More frequent campaigns would interrupt each other.
  for (let at = 1; at < 20; at++) {
    later(at * electionMs / 10, () => cluster.at(candidate)?.feed({ type: "campaign" }));
  }
  for (let at = 1; at < 60; at++) {
    later(at * electionMs / 30, () => {
      cluster.at(slot)?.read("k0", { byRound: false }, ({ type }) => {
        if (type === "done") cluster.count("read on an isolated leader");
      });
    });
  }
}
