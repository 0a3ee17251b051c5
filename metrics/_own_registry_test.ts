// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import * as fc from "fast-check";
import { Counter, Gauge, Histogram, Registry, Summary } from "prom-client";
import { OwnRegistry } from "./_own_registry.ts";
import { plainMetric } from "./_plain_metric.ts";

const { PROMETHEUS_CONTENT_TYPE: TEXT, OPENMETRICS_CONTENT_TYPE: OPEN } = Registry;

function registries(contentType) {
  const both = [new OwnRegistry(), new Registry()];
  for (const registry of both) registry.setContentType(contentType);
  return both;
}

async function assertSameOutput([ours, theirs]) {
  assertEquals(await ours.getMetricsAsJSON(), await theirs.getMetricsAsJSON());
  assertEquals(await ours.metrics(), await theirs.metrics());
}

const counter = (help = "Hits", value = 1) =>
  plainMetric({ type: "counter", name: "hits_total", help, lines: () => [{ labels: {}, value }] });

describe("the default registry", () => {
  for (const contentType of [TEXT, OPEN]) {
    it(`renders any labels and values as prom-client does: ${contentType}`, async () => {
      const string = (units) => fc.string({ unit: fc.constantFrom(...units), minLength: 1 });
      const labels = fc.dictionary(fc.constantFrom("a", "b", "c"), string('n\\\n"é東 {},=$&'), {
        noNullPrototype: true,
      });
      const value = fc.oneof(fc.double({ noNaN: true }), fc.constantFrom(Infinity, -Infinity));
      const metric = fc.record({
        type: fc.constantFrom("counter", "gauge"),
        suffix: fc.constantFrom("", "_total", "_total_bytes"),
        help: string("n\\\n é"),
        samples: fc.array(fc.tuple(labels, value)),
      });
      await fc.assert(
        fc.property(fc.array(metric, { minLength: 1 }), labels, async (metrics, defaults) => {
          const both = registries(contentType);
          for (const registry of both) {
            registry.setDefaultLabels(defaults);
            for (const [i, { suffix, samples, ...head }] of metrics.entries()) {
              const lines = () => samples.map(([labels, value]) => ({ labels, value }));
              registry.registerMetric(plainMetric({ ...head, name: `m${i}${suffix}`, lines }));
            }
          }
          await assertSameOutput(both);
        }),
        { seed: 1, numRuns: 50 },
      );
    });

    it(`renders prom-client's own metrics and exemplars as it does: ${contentType}`, async () => {
      const registers = registries(OPEN);
      const options = (name) => ({ name, help: name, labelNames: ["code"], registers });
      const labels = { code: 200 };
      const traced = { labels, value: 2, exemplarLabels: { traceId: "abc" } };
      new Counter({ ...options("hits_total"), enableExemplars: true }).inc(traced);
      new Histogram({ ...options("wait_seconds"), enableExemplars: true }).observe(traced);
      new Summary(options("body_bytes")).observe(labels, 7);
      new Gauge({
        ...options("depth"),
        async collect() {
          this.set(labels, await Promise.resolve(-3));
        },
      });
      for (const registry of registers) registry.setContentType(contentType);
      await assertSameOutput(registers);
    });
  }

  it("follows OpenMetrics for an empty body, quotes in help and NaN", async () => {
    const [open] = registries(OPEN);
    assertEquals(await open.metrics(), "# EOF\n");
    open.registerMetric(counter('"Hits"', NaN));
    assertEquals(
      await open.getSingleMetricAsString("hits_total"),
      '# HELP hits \\"Hits\\"\n# TYPE hits counter\nhits_total NaN',
    );
    open.setContentType(TEXT);
    assertStringIncludes(await open.metrics(), '# HELP hits_total "Hits"\n');
  });

  it("keeps a counter's name after an OpenMetrics registry has shortened it", async () => {
    const [ours, theirs] = [new OwnRegistry(), new Registry(OPEN)];
    ours.registerMetric(counter());
    ours.registerIn(theirs, "a counter");
    await theirs.metrics();
    assertStringIncludes(await ours.metrics(), "\nhits_total 1\n");
  });

  it("rejects the read of an unknown metric", async () => {
    await assertRejects(() => new OwnRegistry().getSingleMetricAsString("hits"), TypeError, "hits");
  });
});
