/** Renders the results as Markdown. */
import { median } from "../../kit/pure/median.ts";
import type { Measured, Row, Target } from "./rows.ts";

/** One contender's measurements of a row. */
export interface Cell {
  readonly measured: readonly Measured[];
  /** The reasons for invalid measurements. */
  readonly problems: readonly string[];
}

/** A row with each contender's results. Those that do not support it are absent. */
export interface RowResult {
  readonly row: Row;
  readonly cells: ReadonlyMap<string, Cell>;
}

/** A run. */
export interface Run {
  readonly results: readonly RowResult[];
  /** `go` first, then ours. */
  readonly contenders: readonly string[];
  readonly machine: string;
  /** `fdatasync`s a second of each of three writers. */
  readonly fsyncsPerSecond: number;
  readonly loads: string;
  readonly date: string;
  readonly command: string;
  /** A description of the workload and its duration. */
  readonly scale: string;
}

const RIVAL = "go";

function amount(value: number, unit: Row["unit"]): string {
  return unit === "ms"
    ? value >= 10 ? Math.round(value).toLocaleString("en") : value.toFixed(1)
    : Math.round(value).toLocaleString("en");
}

function values(cell: Cell | undefined): readonly number[] {
  return cell?.measured.map(({ value }) => value) ?? [];
}

/** `median [min–max] (p50 / p99 ms; CPU µs an operation)`. */
export function showCell(cell: Cell | undefined, unit: Row["unit"]): string {
  if (cell === undefined) return "–";
  const all = values(cell);
  const problems = cell.problems.length === 0 ? "" : ` **${cell.problems.length} invalid**`;
  if (all.length === 0) return `**invalid**`;
  const range = all.length === 1
    ? ""
    : ` [${amount(Math.min(...all), unit)}–${amount(Math.max(...all), unit)}]`;
  const of = (pick: (one: Measured) => number | undefined) => {
    const some = cell.measured.map(pick).filter((value) => value !== undefined);
    return some.length === 0 ? undefined : median(some);
  };
  const [p50, p99, cpu] = [
    of(({ p50Ms }) => p50Ms),
    of(({ p99Ms }) => p99Ms),
    of(({ cpuUs }) => cpuUs),
  ];
  const latency = p50 === undefined ? "" : ` (${twoDigits(p50)} / ${twoDigits(p99!)} ms)`;
  return `${amount(median(all), unit)}${range}${latency}${
    cpu === undefined ? "" : `, ${cpu.toFixed(0)} µs`
  }${problems}`;
}

function twoDigits(ms: number): string {
  return ms < 99.5 ? ms.toPrecision(2) : ms.toFixed(0);
}

/** Whether a target is met: `undefined` when there is nothing to compare. */
export function meets(
  target: Target,
  unit: Row["unit"],
  ours: number | undefined,
  theirs: number | undefined,
): boolean | undefined {
  if (ours === undefined) return undefined;
  const reaches = (value: number, goal: number) => unit === "ms" ? value <= goal : value >= goal;
  if (target.value !== undefined && reaches(ours, target.value)) return true;
  if (target.ratio === undefined) return false;
  return theirs === undefined ? undefined : reaches(ours / theirs, target.ratio);
}

function showTarget({ value, ratio }: Target, unit: Row["unit"]): string {
  const sign = unit === "ms" ? "≤" : "≥";
  return [
    ...(value === undefined ? [] : [`${sign} ${value.toLocaleString("en")} ${unit}`]),
    ...(ratio === undefined ? [] : [`${sign} ${ratio}×`]),
  ].join(" or ");
}

const titles: Readonly<Record<Row["section"], string>> = {
  writes: "Commands committed a second",
  failover: "From the leader's death to the first commit under the next",
  reads: "Linearizable reads a second",
  "catch-up": "From the start of a follower to the last command that it missed",
};
const notes: Readonly<Record<Row["section"], string>> = {
  writes:
    "Median [min–max] of the rounds, in parentheses latency p50 / p99, then processor time of all three nodes, load included, for one command. `memory`: hashicorp's inmem store; `fsync`: boltdb behind a LogCache; `nosync`: the same with NoSync. Batch: `MaxAppendEntries`, 64 by default.",
  failover:
    "SIGKILL, no load, memory store. By the clock of the machine: from just before the kill to when the new leader had applied a command of its own.",
  reads:
    "Memory store. hashicorp: VerifyLeader, then wait until what was committed before is applied; it has no reads on followers.",
  "catch-up":
    "A follower is killed, misses commands, and is started again: includes the start of the process. By snapshot: 32 MiB of state.",
};

/** The file. */
export function render(run: Run): string {
  const ours = run.contenders.filter((name) => name !== RIVAL);
  const missed = new Map(ours.map((name) => [name, [] as string[]]));
  let [targets, open] = [0, 0];
  const sections = (Object.keys(titles) as Row["section"][]).flatMap((section) => {
    const some = run.results.filter(({ row }) => row.section === section);
    if (some.length === 0) return [];
    const lines = some.map(({ row, cells }) => {
      const all = new Map(run.contenders.map((name) => {
        const list = values(cells.get(name));
        return [name, list.length === 0 ? undefined : median(list)] as const;
      }));
      const ratios = ours.map((name) => {
        const [own, theirs] = [all.get(name), all.get(RIVAL)];
        return own === undefined || theirs === undefined ? "–" : `${(own / theirs).toFixed(2)}×`;
      });
      let verdict = "";
      const { target } = row;
      if (target !== undefined) {
        const reached = ours.map((name) => meets(target, row.unit, all.get(name), all.get(RIVAL)));
        targets++;
        if (reached[0] === undefined) open++;
        ours.forEach((name, i) => reached[i] === false && missed.get(name)!.push(row.name));
        verdict = `${showTarget(target, row.unit)}${
          reached[0] === undefined ? "" : reached[0] ? ": met" : ": **missed**"
        }`;
      }
      const shown = run.contenders.map((name) => showCell(cells.get(name), row.unit));
      return `| ${[row.name, ...shown, ...ratios, verdict].join(" | ")} |`;
    });
    const head = ["", ...run.contenders, ...ours.map((name) => `${name} ÷ ${RIVAL}`), "target"];
    return [
      `## ${titles[section]}\n\n${notes[section]}\n`,
      `| ${head.join(" | ")} |`,
      `| ${head.map(() => "---").join(" | ")} |`,
      ...lines,
      "",
    ];
  });
  const versions = run.contenders.map((name) => {
    const cell = run.results.map(({ cells }) => cells.get(name)?.measured[0]).find(Boolean);
    return `- ${name}: ${cell?.version ?? "nothing measured"}.`;
  });
  const problems = run.results.flatMap(({ row, cells }) =>
    [...cells].flatMap(([name, cell]) =>
      cell.problems.map((why) => `- ${row.name}, ${name}: ${why}`)
    )
  );
  return `# Raft: measurements

Measured by \`${run.command}\` on ${run.date}.

- Machine: ${run.machine}; load average at the beginning and the end ${run.loads}.
${versions.join("\n")}
- Three processes on loopback, the load generator in the leader's, closed loop, no core pinned; a new cluster with empty folders for every
  measurement, the contenders in turn (A B A B …). ${run.scale}
- The disk: three writers at once make ${
  run.fsyncsPerSecond.toLocaleString("en", { maximumFractionDigits: 0 })
} \`fdatasync\`s a second each, ${
  (1_000 / run.fsyncsPerSecond).toFixed(2)
} ms for one. With one caller a command takes that and what it
  takes in memory, at least.
- A measurement counts only if all nodes end with equal hashes over the commands they applied, and applied what was acknowledged, no
  more and no less.
- ${
  ours.length === 0
    ? `Only ${RIVAL} was measured; ${open} targets wait for ours.`
    : `${targets} targets, ${open} open; the last column judges ${
      ours[0]
    }. Missed against ${RIVAL}, by ${
      [...missed].map(([name, rows]) => `${name}: ${rows.join(" and ") || "none"}`).join("; by ")
    }.`
}

${sections.join("\n")}${
  problems.length === 0 ? "" : `\n## Invalid measurements\n\n${problems.join("\n")}\n`
}`;
}
