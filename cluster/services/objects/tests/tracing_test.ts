// @ts-nocheck: test code
import { context, propagation, SpanKind, SpanStatusCode, trace } from "@opentelemetry/api";
import {
  InMemorySpanExporter,
  NodeTracerProvider,
  SimpleSpanProcessor,
} from "@opentelemetry/sdk-trace-node";
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { clusterOf, range } from "../../../store/_harness.ts";
import { needs } from "../../../../tests/_needs.ts";
import { objects } from "../mod.ts";

/** Two members, called at `a` with keys that `b` owns, under a registered SDK. */
async function traced(options = {}, processors = []) {
  const exporter = new InMemorySpanExporter();
  const spanProcessors = [new SimpleSpanProcessor(exporter), ...processors];
  new NodeTracerProvider({ spanProcessors }).register();
  const tracer = trace.getTracer("test");
  const { members } = await clusterOf("ab", options);
  const [carts] = members.map((member) => {
    const own = objects(member, "cart", () => ({
      async outer(other: string) {
        await undefined;
        return await own.get(other).inner();
      },
      inner: () => propagation.getActiveBaggage()?.getEntry("tenant")?.value ?? member.self.name,
      fail() {
        throw new RangeError("private");
      },
      fetch() {
        tracer.startSpan("query").end();
        return new Response("ok");
      },
    }));
    return own;
  });
  const keyAt = (name: string) =>
    range(99).map((i) => `private${i}`).find((key) => members[0].leader(key)!.name === name)!;
  return {
    carts,
    keyAt,
    spans: () => exporter.getFinishedSpans(),
    request: (code) =>
      tracer.startActiveSpan("request", (span) => code().finally(() => span.end())),
    /** From the root to each span. */
    paths() {
      const spans = exporter.getFinishedSpans();
      const pathOf = (span): string => {
        const parent = spans.find((one) =>
          one.spanContext().spanId === span.parentSpanContext?.spanId &&
          one.spanContext().traceId === span.spanContext().traceId
        );
        return `${parent ? `${pathOf(parent)} > ` : ""}${SpanKind[span.kind]} ${span.name}`;
      };
      return spans.map(pathOf).sort();
    },
    [Symbol.dispose]() {
      for (const api of [trace, context, propagation]) api.disable();
    },
  };
}

describe("objects under OpenTelemetry", needs("env"), () => {
  it("continue one trace on another member and back, with baggage", async () => {
    using world = await traced();
    const { carts, keyAt } = world;
    const baggage = propagation.createBaggage({ tenant: { value: "acme" } });
    const tenant = await context.with(
      propagation.setBaggage(context.active(), baggage),
      () => world.request(() => carts.get(keyAt("b")).outer(keyAt("a"))),
    );
    assertEquals(tenant, "acme");
    assertEquals(world.paths().length, 5);
    assertEquals(
      world.paths().at(-1),
      "INTERNAL request > CLIENT cart/outer > SERVER cart/outer > CLIENT cart/inner > SERVER cart/inner",
    );
  });

  it("keep concurrent traces apart, also for fetch", async () => {
    using world = await traced();
    const cart = world.carts.get(world.keyAt("b"));
    await Promise.all(
      range(3).map(() => world.request(() => cart.fetch(new Request("http://shop/")))),
    );
    const queries = world.spans().filter(({ name }) => name === "query");
    assertEquals(new Set(queries.map((span) => span.spanContext().traceId)).size, 3);
    assertEquals(
      world.paths().slice(-3),
      Array(3).fill("INTERNAL request > CLIENT cart/fetch > SERVER cart/fetch > INTERNAL query"),
    );
  });

  it("mark a failure, without its text or the key", async () => {
    using world = await traced();
    await assertRejects(() => world.carts.get(world.keyAt("b")).fail(), RangeError, "private");
    assertEquals(world.spans().length, 2);
    for (const { name, status, attributes, events } of world.spans()) {
      assertEquals([status.code, attributes["error.type"]], [SpanStatusCode.ERROR, "RangeError"]);
      assert(!JSON.stringify([name, status, attributes, events]).includes("private"));
    }
  });

  for (const hook of ["onStart", "onEnd"]) {
    it(`work when a span processor throws in ${hook}`, async () => {
      using world = await traced({}, [{ onStart() {}, onEnd() {}, [hook]: () => assert(false) }]);
      assertEquals(await world.carts.get(world.keyAt("b")).inner(), "b");
    });
  }
});
