// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { sameValue } from "./key_value.ts";
import { UnreachedReports } from "./unreached_reports.ts";

/** A service with one key. */
function serviceOf() {
  const service = {
    attempts: 0,
    swap({ expected, value }) {
      service.attempts++;
      if (sameValue(expected, service.value)) service.value = value;
      return service.response ?? Promise.resolve();
    },
    member: () => new UnreachedReports(service, "unreached"),
  };
  return service;
}

describe("UnreachedReports", () => {
  it("delivers each report once, and only to the term that it is about", async () => {
    const service = serviceOf();
    const [newcomer, controller, successor] = [1, 2, 3].map(service.member);
    const received = [];
    for (const beat of [1, 2, 2, 3]) {
      await newcomer.send(service.value, { id: "a", beat }, "refused");
      received.push(controller.receive(service.value, { id: "a" }));
      assertEquals(successor.receive(service.value, { id: "b" }), undefined);
    }
    assertEquals(received, [undefined, "refused", undefined, "refused"]);
  });

  it("reports no controller before it has seen two heartbeats of the same term", async () => {
    const service = serviceOf(), newcomer = service.member();
    for (const [id, beat] of ["a1", "a1", "b2", "b2"]) {
      await newcomer.send(service.value, { id, beat: Number(beat) }, "silent");
    }
    assertEquals(service.attempts, 0);
  });

  it("lets one of many newcomers write", async () => {
    const service = serviceOf(), newcomers = Array.from({ length: 20 }, service.member);
    for (let beat = 0; beat <= 10; beat++) {
      for (const one of newcomers) await one.send(service.value, { id: "a", beat }, "silent");
    }
    assertEquals(service.attempts, 10);
  });

  it("has one write in flight, and goes on after a failure", async () => {
    const service = serviceOf(), newcomer = service.member();
    const send = (beat) => newcomer.send(service.value, { id: "a", beat }, "silent");
    const { promise, reject } = Promise.withResolvers();
    service.response = promise;
    const sent = [1, 2, 3].map(send);
    assertEquals(service.attempts, 1);
    reject(new Error("away"));
    await Promise.all(sent);
    await send(4);
    assertEquals(service.attempts, 2);
  });

  it("ignores a value that is no report", async () => {
    const json = fc.oneof(
      fc.jsonValue(),
      fc.jsonValue().map((finding) => ({ holder: "a", finding })),
    )
      .map((value) => new TextEncoder().encode(JSON.stringify(value)));
    await fc.assert(fc.property(fc.oneof(fc.uint8Array(), json), (value) => {
      assertEquals(serviceOf().member().receive(value, { id: "a" }), undefined);
    }));
  });
});
