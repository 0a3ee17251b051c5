import type { Protocol, Settings } from "../protocol.ts";
import type { Line, LineChart } from "./line_chart.ts";
import { detectionMs, falsePositivesPerHour, isolationMs, spreadMs, traffic } from "./measure.ts";

/** The size of the measurement runs. */
export interface ChartScale {
  /** Cluster sizes, ascending. */
  readonly sizes: readonly number[];
  /** Packet loss rates, from 0 to 1. */
  readonly losses: readonly number[];
  /** Cluster size for the charts that vary another parameter. */
  readonly nodes: number;
  /** Runs with different seeds that are averaged. */
  readonly seeds: number;
  /** Virtual duration over which false positives and traffic are counted. */
  readonly forMs: number;
}

/** The scale of the published report. */
export const FULL_SCALE: ChartScale = Object.freeze({
  sizes: Object.freeze([5, 10, 30, 100, 200]),
  losses: Object.freeze([0, 0.1, 0.3, 0.5]),
  nodes: 20,
  seeds: 3,
  forMs: 120_000,
});

/** Packet loss rate for the false positive chart. */
const LOSS = 0.3;
/**
 * Maximum cluster size for the isolation chart, since the isolated node probes each peer in turn.
 */
const MAX_ISOLATION_NODES = 6;

/** Measures all charts of a protocol, and logs the title of each as it completes. */
export function chartsOf(
  protocol: Protocol,
  scale: ChartScale,
  log: (line: string) => void = () => {},
): readonly LineChart[] {
  const { base, sensitivity } = protocol.charts;
  const { sizes, losses, nodes, seeds, forMs } = scale;
  const seedsFrom1 = Array.from({ length: seeds }, (_, i) => i + 1);
  const strategy = protocol.strategy(base);
  const charts: LineChart[] = [];
  const add = (chart: LineChart): void => {
    charts.push(chart);
    log(chart.title);
  };

  const spreadOf = (nodes: number, loss: number): Line["points"] =>
    curve(spreadMs({ strategy, nodes, seed: 1, loss }, 2 * seeds), nodes - 1);
  const spread = {
    xLabel: "milliseconds after the change",
    yLabel: "nodes updated, %",
    maxY: 100,
  };
  add({
    title: "Dissemination of a state change, by cluster size",
    caption: `No loss. Median of ${2 * seeds} changes. ${describeSettings(base)}.`,
    ...spread,
    lines: sizes.filter((size) => size > 5).map((size) => ({
      name: `${size} nodes`,
      points: spreadOf(size, 0),
    })),
  });
  const lossy = losses.map((loss) => ({
    name: `${Math.round(loss * 100)} % lost`,
    points: spreadOf(nodes, loss),
  }));
  // A node that gossip misses is updated much later, by a push/pull.
  const longest = 4 * (lossy[0]?.points.at(-1)?.x ?? Infinity);
  add({
    title: "Dissemination of a state change, by packet loss",
    caption:
      `${nodes} nodes. Median of ${2 * seeds} changes. ${
        describeSettings(base)
      }. Lines that end early: ` +
      "the remaining nodes were updated after the time shown.",
    ...spread,
    lines: lossy.map(({ name, points }) => ({
      name,
      points: points.filter(({ x }) => x <= longest),
    })),
  });

  const names = [...new Set(sensitivity.points.map(({ line }) => line))];
  const byLine = (measure: (settings: Settings) => number): readonly Line[] =>
    names.map((name) => ({
      name,
      points: sensitivity.points.filter(({ line }) => line === name).map(({ x, settings }) => ({
        x,
        y: measure(settings),
      })),
    }));
  add({
    title: "Time until all nodes detect a crash",
    caption:
      `${nodes} nodes, one crashes, no loss. Mean of ${seeds} runs. ${describeSettings(base)}.` +
      (sensitivity.coincide === undefined ? "" : ` ${sensitivity.coincide}.`),
    xLabel: sensitivity.xLabel,
    yLabel: "seconds until the last detection",
    lines: byLine((settings) =>
      mean(seedsFrom1.map((seed) => {
        const lost = detectionMs({ strategy: protocol.strategy(settings), nodes, seed });
        return (lost.at(-1) ?? 600_000) / 1000;
      }))
    ),
  });
  const few = Math.min(nodes, MAX_ISOLATION_NODES);
  add({
    title: "Time until a node detects its isolation",
    caption: `${few} nodes, one of which is isolated, so that no peer confirms its ` +
      `suspicions. Mean of ${seeds} runs. ${describeSettings(base)}.`,
    xLabel: sensitivity.xLabel,
    yLabel: "seconds until all peers are removed",
    lines: byLine((settings) =>
      mean(seedsFrom1.map((seed) => {
        const isolatedMs = isolationMs({ strategy: protocol.strategy(settings), nodes: few, seed });
        return Math.min(isolatedMs, 600_000) / 1000;
      }))
    ),
  });
  add({
    title: "False positives",
    caption: `${nodes} nodes, ${LOSS * 100} % of all packets lost for ${forMs / 60_000} minutes. ` +
      `Mean of ${seeds} runs. ${describeSettings(base)}.`,
    xLabel: sensitivity.xLabel,
    yLabel: "false removals per node per hour",
    lines: byLine((settings) =>
      mean(seedsFrom1.map((seed) =>
        falsePositivesPerHour({
          strategy: protocol.strategy(settings),
          nodes,
          seed,
          loss: LOSS,
          forMs,
        })
      ))
    ),
  });

  const sent = sizes.map((size) => ({
    size,
    ...traffic({ strategy, nodes: size, seed: 1, forMs }),
  }));
  add({
    title: "Traffic per node in an idle cluster",
    caption: `Measured over ${forMs / 60_000} minutes. Protocol bytes, excluding ` +
      `transport headers. ${describeSettings(base)}.`,
    xLabel: "nodes",
    yLabel: "bytes per second",
    logX: true,
    lines: [
      {
        name: "all",
        points: sent.map(({ size, packets, streams }) => ({ x: size, y: packets + streams })),
      },
      { name: "packets", points: sent.map(({ size, packets }) => ({ x: size, y: packets })) },
      { name: "full state", points: sent.map(({ size, streams }) => ({ x: size, y: streams })) },
    ],
  });
  return charts;
}

// Plots the median time to reach the k-th node. A run that never reached it counts as infinite.
function curve(runs: readonly (readonly number[])[], nodes: number): Line["points"] {
  const points = [{ x: 0, y: 0 }];
  for (let k = 0; k < nodes; k++) {
    const times = runs.map((received) => received[k] ?? Infinity).sort((a, b) => a - b);
    const x = times[times.length >> 1]!;
    if (x === Infinity) break;
    points.push({ x, y: (k + 1) * 100 / nodes });
  }
  return points;
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

function describeSettings(settings: Settings): string {
  const all = Object.entries(settings).map(([name, value]) => `${name} ${value}`).join(", ");
  return `Settings: ${all}`;
}
