// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { protocols } from "../protocols/all.ts";
import { swim } from "../protocols/swim.ts";
import { escaped, type LineChart, short, svgOf, ticks } from "./line_chart.ts";
import { pageOf } from "./page.ts";
import { chartsOf } from "./report.ts";

/** Returns the unbalanced tags of a page. */
function unbalanced(html: string): readonly string[] {
  const open: string[] = [];
  const wrong: string[] = [];
  const empty = new Set(["!doctype", "meta"]);
  for (const [, slash, name, rest] of html.matchAll(/<(\/?)([!a-zA-Z][a-zA-Z0-9]*)([^>]*)>/g)) {
    if (empty.has(name!.toLowerCase()) || rest!.endsWith("/")) continue;
    if (slash === "") open.push(name!);
    else if (open.pop() !== name) wrong.push(name!);
  }
  return [...wrong, ...open];
}

const chart: LineChart = {
  title: 'a <b> & "c"',
  caption: "caption",
  xLabel: "x",
  yLabel: "y",
  lines: [
    { name: "one", points: [{ x: 1, y: 0 }, { x: 10, y: 5 }, { x: 100, y: 7 }] },
    { name: "two", points: [{ x: 1, y: 3 }, { x: 100, y: 7 }] },
  ],
};

describe("svgOf()", () => {
  it("keeps lines within the chart on linear and logarithmic axes", () => {
    for (const logX of [false, true]) {
      const svg = svgOf({ ...chart, logX });
      assertEquals(unbalanced(svg), []);
      const lines = [...svg.matchAll(/<polyline [^>]*points="([^"]*)"/g)].map(([, points]) =>
        points!.split(" ").map((point) => point.split(",").map(Number))
      );
      assertEquals(lines.map((points) => points.length), [3, 2]);
      for (const [x, y] of lines.flat()) assert(x! >= 64 && x! <= 520 && y! >= 0 && y! <= 330);
      // Larger values are drawn higher.
      assert(lines[0]![0]![1]! > lines[0]![1]![1]! && lines[0]![1]![1]! > lines[0]![2]![1]!);
      // Labels do not overlap when lines end at the same point.
      const labels = [...svg.matchAll(/<text x="545" y="([\d.]+)"/g)].map(([, y]) => Number(y));
      assert(Math.abs(labels[0]! - labels[1]!) >= 14.9, `${labels}`);
    }
  });

  it("ticks() are round, few, and cover the largest value", () => {
    assertEquals(ticks(0), [0, 1]);
    assertEquals(ticks(7), [0, 2, 4, 6, 8]);
    for (const max of [0.03, 1, 9.99, 12, 100, 12_345]) {
      const marks = ticks(max);
      assert(marks.length >= 3 && marks.length <= 8, `${max}: ${marks}`);
      assert(marks.at(-1)! >= max && marks.at(-2)! < max, `${max}: ${marks}`);
    }
  });

  it("short() abbreviates numbers and escaped() escapes markup", () => {
    assertEquals([short(0.12345), short(1234.5), short(123_456)], ["0.123", "1230", "123k"]);
    assertEquals(escaped('<a> & "b"'), "&lt;a&gt; &amp; &quot;b&quot;");
  });
});

describe("pageOf()", () => {
  it("renders a self-contained light page without scripts", () => {
    const page = pageOf({ title: "t", about: "a", charts: [chart] });
    assertEquals(unbalanced(page), []);
    assert(!/<script|src=|href=|url\(|@import|https?:/.test(page));
    assert(page.includes("a &lt;b&gt; &amp;"));
  });
});

describe("chartsOf()", () => {
  it("uses line names that fit in the legend", () => {
    for (const protocol of protocols.values()) {
      if (!("charts" in protocol)) continue;
      for (const { line } of protocol.charts.sensitivity.points) {
        assert(line.length <= 13, `${protocol.name}: ${line}`);
      }
    }
  });

  it("measures every chart deterministically", { timeout: 300_000 }, () => {
    const scale = { sizes: [3, 6], losses: [0, 0.3], nodes: 4, seeds: 1, forMs: 4000 };
    const charts = chartsOf(swim, scale);
    assertEquals(charts.length, 6);
    for (const { lines, title } of charts) {
      assert(lines.length > 0, title);
      for (const { name, points } of lines) {
        assert(points.length > 1, `${title}: ${name}`);
        assert(points.every(({ x, y }) => Number.isFinite(x) && Number.isFinite(y) && y >= 0));
      }
    }
    assertEquals(unbalanced(pageOf({ title: "t", about: "a", charts })), []);
    const [spread, , noticed, alone] = charts;
    assertEquals(spread!.lines.map(({ points }) => points.at(-1)!.y), [100]);
    // A longer suspicion timeout delays detection.
    const [first, ...others] = noticed!.lines[0]!.points;
    assert(others.at(-1)!.y > first!.y, JSON.stringify(noticed!.lines[0]));
    // An isolated node gets no confirmations, so it waits for the maximum suspicion timeout.
    const [min, , max] = alone!.lines.map(({ points }) => points.at(-2)!.y);
    assert(max! > 1.5 * min!, `${min} ${max}`);
  });
});
