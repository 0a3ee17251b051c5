/**
 * Where the commonly misplaced options of a member belong.
 *
 * @module
 */
import type { OptionPlaces } from "../../../kit/pure/options.ts";

const OF_STRATEGIES: OptionPlaces = {
  dir: "belongs to the strategy, as in coordination: raft({ dir })",
  leaseMs: "belongs to the strategy, as in coordination: raft({ leaseMs })",
  connectionString: "belongs to postgres(), as in coordination: postgres({ connectionString })",
  pool: "belongs to postgres(), as in coordination: postgres({ pool })",
  persist: "belongs to postgres(); without a database, use coordination: raft({ dir })",
  endpoints: "belongs to etcd(); the addresses of other members are 'seeds'",
};
const IN_LISTEN = `is part of 'listen', as in listen: "10.0.0.1:7946"`;
const OF_JOIN = "belongs to Cluster.join()";

/** For `Cluster.join()`. */
export function joinPlaces(): OptionPlaces {
  return { ...OF_STRATEGIES, port: IN_LISTEN, host: IN_LISTEN, hostname: IN_LISTEN };
}

/** For `new Cluster()`. */
export function mountedPlaces(): OptionPlaces {
  return {
    ...OF_STRATEGIES,
    seeds: "belongs to start(seeds), or to Cluster.join()",
    seed: "belongs to start(seeds), or to Cluster.join() as 'seeds'",
    signal: "belongs to start() or close(), or to Cluster.join()",
    listen: OF_JOIN,
    closeOnSignals: OF_JOIN,
    maxBlockMs: OF_JOIN,
    engineFile: OF_JOIN,
  };
}
