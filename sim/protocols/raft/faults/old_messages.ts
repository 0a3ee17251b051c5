import { between, oneOf } from "../../../draw.ts";
import { numberOf } from "../../../fault.ts";
import { type GroupFault, repeated } from "./group_site.ts";
import { isolatedLeaders } from "./isolated_leaders.ts";

/** Records messages and replays them later to the node that then has the recipient's name. */
export const oldMessages: GroupFault = {
  name: "oldMessages",
  weight: 3,
  draw: (random, { maxDurationMs }) => ({
    forMs: between(random, 2000, maxDurationMs),
    details: {
      everyMs: oneOf(random, [2, 10, 50]),
      count: oneOf(random, [1, 3]),
      // Whether to isolate successive leaders with one follower, so that logs are truncated and
      // regrow.
      apart: oneOf(random, [0, 1, 1]),
      ways: oneOf(random, [0, 2]),
    },
  }),
  begin: (site, { forMs, details }) => {
    const { cluster, random } = site;
    cluster.network.recorded ??= [];
    const stop = repeated(site, numberOf(details, "everyMs"), () => {
      for (let count = numberOf(details, "count"); count > 0; count--) {
        const packet = oneOf(random, cluster.network.recorded ?? []);
        if (packet !== undefined) cluster.network.repeat(packet);
      }
    });
    const heal = numberOf(details, "apart") === 0 ? undefined : isolatedLeaders.begin(site, {
      forMs,
      details: { everyMs: 1000, ways: numberOf(details, "ways"), company: 1 },
    });
    return () => {
      stop();
      heal?.();
      cluster.network.recorded = undefined;
    };
  },
};

/** Makes clients cancel requests, which may still take effect. */
export const cancellations: GroupFault = {
  name: "cancellations",
  weight: 2,
  draw: (random, { maxDurationMs }) => ({
    forMs: between(random, 1000, maxDurationMs),
    details: { percent: oneOf(random, [5, 30, 80]) },
  }),
  begin: ({ cluster }, { details }) => {
    cluster.cancelPercent = numberOf(details, "percent");
    return () => cluster.cancelPercent = 0;
  },
};
