// deno-lint-ignore-file no-console
/**
 * `deno task bench:scuttlebutt [traffic|swim|spread|crash|churn]…`: whole clusters of Scuttlebutt in virtual time, next to the model and,
 * for traffic, next to SWIM. Prints each row when it is measured. One of a thousand nodes takes
 * minutes of a core, and 2 GB; all others take seconds.
 */
import {
  churn,
  crashMs,
  spreadRounds,
  traffic,
} from "../gossip/scuttlebutt/tests/_harness_scale.ts";
import { World } from "../gossip/swim/tests/_harness.ts";
import { swim } from "../gossip/swim/swim.ts";
import { help } from "../tasks/usage.ts";

type Row = readonly (string | number)[];

const SEED = 1;
/** An entry with a key of 12 and a value of 16 bytes, and the header of a block. */
const ENTRY_BYTES = 32;
const BLOCK_BYTES = 26;
const INTERVAL_MS = 500;
/**
 * SWIM's settling time and measurement time. Among 1,000 nodes, each exchanges its full state every
 * 180 s.
 */
const QUIET_MS = 20_000;
const LISTEN_MS = 180_000;
/** Nodes, the bytes of a packet, and rounds that are measured for each number of keys: many nodes need few rounds. */
const CLUSTERS = [
  [10, 1400, 40],
  [100, 1400, 20],
  [100, 16_384, 20],
  [1000, 1400, 6],
  [1000, 16_384, 6],
] as const;
/** Keys that change in a round, in the whole cluster. */
const KEYS = [0, 1, 10, 50] as const;

/**
 * The specification's model of idle traffic: two messages a round, each with a page. Entries here have an id `n…`, a generation of two
 * bytes, and three of one.
 */
function idleModel(nodes: number, maxPacketBytes: number): number {
  const [entry, header] = [String(nodes - 1).length + 7, 38];
  const page = Math.min(nodes, Math.floor((maxPacketBytes - header) / entry));
  return Math.round(2 * (header + entry * page) + header);
}

/**
 * The traffic of writes: every node receives each changed key once, in a block for each owner that wrote in that round.
 */
function updatesModel(nodes: number, keys: number): number {
  const owners = nodes * (1 - (1 - 1 / nodes) ** keys);
  return (nodes - 1) / nodes * (keys * ENTRY_BYTES + owners * BLOCK_BYTES);
}

/** One table: its rows come from jobs, and each job's are written as soon as they are there. */
interface Section {
  readonly name: string;
  readonly title: string;
  /** The model to compare with, and the reasons for deviations. */
  readonly note?: string;
  readonly head: readonly string[];
  readonly jobs: readonly (() => readonly Row[])[];
}

const traffics: Section = {
  name: "traffic",
  title: "Bytes that a node sends in a round of 500 ms",
  note:
    "Model: three packets, two of them with a line for each node or as many as fit; each key that is written once to each other " +
    "node, and the header of a block for each owner that wrote. Measured is less, as headers are shorter where there are few nodes, and " +
    "as one block may bring what its owner wrote in two rounds. Among 1,000 nodes with packets of 1400 bytes 50 keys a round are more " +
    "than fits beside the digests, some 2,000 bytes: the rest waits, and goes by stream once it is more than eight packets.",
  head: ["nodes", "packet bytes", "keys/round", "measured", "model"],
  jobs: CLUSTERS.map(([nodes, maxPacketBytes, rounds]) => () => {
    const bytes = traffic({ nodes, maxPacketBytes, keys: KEYS, rounds, seed: SEED });
    return KEYS.map((keys, i) => [
      nodes,
      maxPacketBytes,
      keys,
      Math.round(bytes[i]!),
      Math.round(idleModel(nodes, maxPacketBytes) + updatesModel(nodes, keys)),
    ]);
  }),
};

const swims: Section = {
  name: "swim",
  title: "Bytes that an idle node of SWIM `lan` sends in 500 ms",
  note:
    "SWIM has no keys: this is for liveness alone. Whole states go to one random node every 30 s, among 100 nodes every 90 s.",
  head: ["nodes", "by packets", "by whole states", "together"],
  jobs: [10, 100, 300].map((nodes) => () => {
    const w = new World({ seed: SEED, strategy: swim("lan") });
    const members = w.form(nodes);
    w.run(QUIET_MS);
    const sent = (count: "bytesSent" | "streamBytesSent"): number =>
      members.reduce((sum, member) => sum + member[count], 0) / nodes / (LISTEN_MS / INTERVAL_MS);
    const before = [sent("bytesSent"), sent("streamBytesSent")] as const;
    w.run(LISTEN_MS);
    const [packets, states] = [sent("bytesSent") - before[0], sent("streamBytesSent") - before[1]];
    return [[nodes, ...[packets, states, packets + states].map(Math.round)]];
  }),
};

const spreads: Section = {
  name: "spread",
  title: "Rounds until all nodes know a write",
  head: ["nodes", "packet bytes", "writes", "mean", "most", "model, mean"],
  // The model is of whole digests. By pages of one in seven, a write is to be among the first that each page lists.
  jobs: ([
    [10, 65_507, 1000, 2.3],
    [100, 65_507, 100, 4.5],
    [1000, 65_507, 30, 6.3],
    [1000, 1400, 30, 6.3],
  ] as const).map(([nodes, maxPacketBytes, writes, model]) => () => {
    const { mean, max } = spreadRounds({ nodes, writes, seed: SEED, maxPacketBytes });
    return [[nodes, maxPacketBytes, writes, mean.toFixed(2), max.toFixed(2), model]];
  }),
};

/** Seconds after the start of all nodes at which some crash. Later ones than the last are found as fast: windows are full then. */
const CRASH_AGES_S = [30, 45, 90] as const;
/** Nodes that crash at each age, at once. */
const VICTIMS = 5;

const crashes: Section = {
  name: "crash",
  title: "From a crash until all others consider the node down",
  note: `Whole digests; ${VICTIMS} nodes crash at once at each age, or one among 10 nodes.`,
  head: ["nodes", "age, s", "crashes", "median, s", "most, s"],
  jobs: ([[10, 40, 1], [100, 5, VICTIMS], [300, 1, VICTIMS]] as const)
    .map(([nodes, worlds, victims]) => () => {
      const agesMs = CRASH_AGES_S.flatMap((age) => Array<number>(victims).fill(age * 1000));
      const runs = Array.from(
        { length: worlds },
        (_, i) => crashMs({ nodes, seed: SEED + i, agesMs }),
      );
      return CRASH_AGES_S.map((age) => {
        const ms = runs.flatMap((run) => run.filter((_, i) => agesMs[i] === age * 1000));
        ms.sort((a, b) => a - b);
        const seconds = [ms[ms.length >> 1]!, ms.at(-1)!].map((one) => (one / 1000).toFixed(1));
        return [nodes, age, ms.length, ...seconds];
      });
    }),
};

const churns: Section = {
  name: "churn",
  title: "Ids that came and went through 50 nodes",
  head: ["ids", "records", "digest bytes", "peak", "tombstones"],
  jobs: [100, 1000, 10_000].map((ids) => () => {
    const { digestBytes, records, graves, max } = churn({ nodes: 50, ids, seed: SEED });
    return [[ids, records, digestBytes, max, graves]];
  }),
};

help(import.meta.url);
const sections = [traffics, swims, spreads, crashes, churns];
const wanted = new Set(Deno.args);
for (const { name, title, note, head, jobs } of sections) {
  if (wanted.size > 0 && !wanted.has(name)) continue;
  const line = (cells: Row): string => `| ${cells.join(" | ")} |`;
  const about = [new Date().toISOString().slice(0, 10), ...(note === undefined ? [] : [note])];
  const lines = [
    `## ${title}\n`,
    `${about.join(". ")}\n`,
    line(head),
    line(head.map(() => "---:")),
  ];
  console.log(lines.join("\n"));
  for (const job of jobs) console.log(job().map(line).join("\n"));
  console.log();
}
