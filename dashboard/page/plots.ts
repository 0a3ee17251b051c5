/**
 * Plots of the rate and latency of store calls.
 *
 * @module
 */
import { MAX_SAMPLES, SAMPLE_INTERVAL_MS, type TrafficSample } from "../core/inventory.ts";
import { compact } from "../core/words.ts";
import { type Markup, markup } from "./markup.ts";

const MINUTE_MS = 60_000;
const MAX_SPAN_MS = MAX_SAMPLES * SAMPLE_INTERVAL_MS;
/** The side of the drawing, which is stretched to its box. */
const SIDE = 100;

/** The label of each field. The class of a line is its position. */
type Series = Partial<Record<Exclude<keyof TrafficSample, "atMs">, string>>;

/** Calls per second, over all members. */
export function ratePlot(samples: readonly TrafficSample[]): Markup {
  const series = {
    readsPerSecond: "reads",
    writesPerSecond: "writes",
    failuresPerSecond: "failures",
  };
  return plot("Store calls", (rate) => `${compact(rate)}/s`, series, samples);
}

/** Of the slowest member. */
export function latencyPlot(samples: readonly TrafficSample[]): Markup {
  return plot("Store latency", latencyOf, { p50Ms: "median", p99Ms: "p99" }, samples);
}

function latencyOf(ms: number): string {
  return ms < 1_000 ? `${compact(ms)} ms` : `${compact(ms / 1_000)} s`;
}

function plot(
  title: string,
  format: (value: number) => string,
  series: Series,
  all: readonly TrafficSample[],
): Markup {
  const fields = Object.keys(series) as (keyof Series)[];
  const last = all.at(-1);
  const sampledMs = last === undefined ? 0 : last.atMs - all[0]!.atMs;
  const spanMs = Math.min(MAX_SPAN_MS, MINUTE_MS * Math.max(1, Math.ceil(sampledMs / MINUTE_MS)));
  const startMs = (last?.atMs ?? 0) - spanMs;
  const samples = all.filter(({ atMs }) => atMs >= startMs);
  const top = roundedUp(
    Math.max(0, ...samples.flatMap((one) => fields.map((field) => one[field] ?? 0))),
  );
  const lines = fields.map((field, index) => {
    let wasDrawn = false;
    const steps = samples.map(({ atMs, [field]: value }) => {
      const command = wasDrawn ? "L" : "M";
      wasDrawn = value !== undefined;
      if (value === undefined) return "";
      const [x, y] = [(atMs - startMs) / spanMs, 1 - value / top];
      return `${command}${(SIDE * x).toFixed(1)} ${(SIDE * y).toFixed(1)}h0`; // h0 shows a lone point
    });
    return markup`<path class="series${index}" d="${steps.join("")}"></path>`;
  });
  const legend = fields.map((field, index) => {
    const value = last?.[field];
    return markup`<li><i class="series${index}"></i>${series[field]} <b>${
      value === undefined ? "–" : format(value)
    }</b></li>`;
  });
  const span = `${spanMs / MINUTE_MS} min`;
  return markup`<div class="head"><h2>${title}</h2><ul class="legend">${legend}</ul></div>
<small>${format(top)}</small>
<svg viewBox="0 0 ${SIDE} ${SIDE}" preserveAspectRatio="none" role="img" aria-label="${title} over the last ${span}">${lines.toReversed()}</svg>
<p class="axis"><small>${span} ago</small><small>now</small></p>`;
}

/** The next of 1, 2, 5, 10, … */
function roundedUp(value: number): number {
  const power = 10 ** Math.floor(Math.log10(value || 1));
  return power * ([1, 2, 5].find((step) => step * power >= value) ?? 10);
}
