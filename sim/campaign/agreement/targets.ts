/**
 * The targets for SWIM's agreement on changes and for its traffic.
 *
 * @module
 */
import { type SwimOptions, type SwimPreset, swimSettings } from "../../../gossip/swim/options.ts";
import type { swim } from "../../../gossip/swim/swim.ts";
import { median } from "../../../kit/pure/median.ts";
import type { Setting } from "../../charts/measure.ts";
import {
  disagreeingBytesPerSecond,
  idleBytesPerSecond,
  restartBytes,
  rolloutBytes,
} from "./costs.ts";
import { changeMs, loneChangeMs, missedMs, pausedMs, stormMs } from "./delays.ts";

/** The parameters of one measurement. */
export interface Run {
  /** The shipped protocol, or one with a planted bug. */
  readonly swim: typeof swim;
  readonly preset: SwimPreset;
  readonly nodes: number;
  readonly seed: number;
  /** Number of changes. Traffic is measured once. */
  readonly trials: number;
}

/** The result of one measurement. */
export interface Verdict {
  readonly isMet: boolean;
  /** The figures, in one line. */
  readonly text: string;
}

type Delays = (setting: Setting, count: number) => readonly number[];
type Cost = "idle" | "restart" | "rollout";

const LOSS = 0.05;
/** The time in which a change must reach every node of a network that loses nothing. */
const SPREAD_MS = 2000;

/** The traffic of seed 1 with random gossip and periodic push/pulls alone, by preset and size. */
const BASELINES: Readonly<Record<string, Readonly<Partial<Record<Cost, number>>>>> = {
  "ckit 9": { idle: 20.57, restart: 49_755, rollout: 141_457 },
  "fast 9": { idle: 312.77, restart: 77_265, rollout: 177_207 },
  "ckit 151": { idle: 19.29, restart: 9_431_443 },
  "fast 151": { idle: 324.02, restart: 11_230_034 },
};

/** The measurements by name. */
export const MEASURES: ReadonlyMap<string, (run: Run) => Verdict> = new Map([
  ["changes", (run: Run) => within(SPREAD_MS, 1, changeMs(timed(run), run.trials))],
  [
    "gossip",
    (run: Run) =>
      within(SPREAD_MS, 1, loneChangeMs(timed(run, { pushPullIntervalMs: 0 }), run.trials)),
  ],
  [
    "storm",
    (run: Run) => within(SPREAD_MS, 1, stormMs(timed(run), Math.ceil(run.trials / 50))),
  ],
  ["withheld", (run: Run) => within(SPREAD_MS, 1, missedMs(timed(run), run.trials))],
  ["loss", catchesUp(changeMs)],
  ["missed", catchesUp(missedMs)],
  ["paused", catchesUp(pausedMs)],
  ["idle", costs("idle", idleBytesPerSecond, { maxRatio: 1.1, unit: "B/s per node" })],
  ["restart", costs("restart", restartBytes, { maxRatio: 2, unit: "B" })],
  ["rollout", costs("rollout", rolloutBytes, { maxRatio: 2, unit: "B" })],
  ["lasting", (run: Run) => {
    const odd = run.swim({ preset: run.preset, maxMembers: 2 });
    const ratio = disagreeingBytesPerSecond(settingOf(run), odd) /
      idleBytesPerSecond(settingOf(run));
    return { isMet: ratio <= 2, text: `${ratio.toFixed(2)} times the idle traffic` };
  }],
]);

function settingOf({ swim, preset, nodes, seed }: Run): Setting {
  return { strategy: swim(preset), nodes, seed };
}

// Compression changes no virtual time, and takes much of the real time.
function timed({ swim, preset, nodes, seed }: Run, options: SwimOptions = {}): Setting {
  return { strategy: swim({ preset, compression: false, ...options }), nodes, seed };
}

function catchesUp(measure: Delays): (run: Run) => Verdict {
  return (run) => {
    const { probeIntervalMs, streamTimeoutMs } = swimSettings(run.preset);
    const delaysMs = measure({ ...timed(run), loss: LOSS }, run.trials);
    return within(5 * probeIntervalMs + streamTimeoutMs, 0.99, delaysMs);
  };
}

function within(limitMs: number, share: number, delaysMs: readonly number[]): Verdict {
  const timely = delaysMs.filter((ms) => ms <= limitMs).length;
  return {
    isMet: timely >= share * delaysMs.length,
    text: `${timely} of ${delaysMs.length} within ${limitMs} ms; ` +
      `median ${Math.round(median(delaysMs))} ms, maximum ${Math.round(Math.max(...delaysMs))} ms`,
  };
}

function costs(
  name: Cost,
  measure: (setting: Setting) => number,
  { maxRatio, unit }: { readonly maxRatio: number; readonly unit: string },
): (run: Run) => Verdict {
  return (run) => {
    const bytes = measure(settingOf(run));
    const text = `${Number(bytes.toFixed(2))} ${unit}`;
    const baseline = BASELINES[`${run.preset} ${run.nodes}`]?.[name];
    if (baseline === undefined) return { isMet: true, text: `${text}; no baseline` };
    const ratio = bytes / baseline;
    return { isMet: ratio <= maxRatio, text: `${text}; ${ratio.toFixed(2)} times the baseline` };
  };
}
