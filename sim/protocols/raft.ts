import { chance, oneOf } from "../draw.ts";
import type { WorldProtocol } from "../protocol.ts";
import { raftFaults } from "./raft/faults/faults.ts";
import { runRaft } from "./raft/run_raft.ts";
import { drawSettings } from "./raft/settings.ts";
import { RAFT_SITUATIONS } from "./raft/situations.ts";

/** Simulates the production Raft core and write-ahead log on faulty machines and disks. */
export const raft: WorldProtocol = Object.freeze(
  {
    name: "raft",
    faults: raftFaults,
    situations: RAFT_SITUATIONS,
    startMs: 1000,
    nodes: (random) => chance(random, 0.6) ? 3 : oneOf(random, [1, 2, 4, 5, 5, 7]),
    draw: drawSettings,
    run: (plan) => runRaft(plan),
  } satisfies WorldProtocol,
);
