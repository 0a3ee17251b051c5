// @ts-nocheck: test code
import { assertEquals, assertThrows } from "@std/assert";
import { it } from "node:test";
import { ClusterError } from "../../../coordination/errors.ts";
import { MAX_OUTBOX_BYTES, OUTBOX_SLICE_BYTES, OVERHEAD_BYTES } from "../core/limits.ts";
import { Outbox } from "./outbox.ts";

it("an outbox releases one slice at a time, in order, and is bounded", async () => {
  const text = "x".repeat(OUTBOX_SLICE_BYTES / 2 - OVERHEAD_BYTES);
  const [sent, resolvers] = [[], []];
  const outbox = new Outbox(({ channel }) => {
    sent.push(channel);
    return new Promise((resolve) => resolvers.push(resolve));
  }, () => {});
  let pushed = 0;
  const fill = (count) => {
    for (let i = 0; i < count; i++) outbox.push({ channel: pushed++, text });
    assertThrows(() => outbox.push({ channel: -1, text: "1" }), ClusterError, "lower the rate");
  };
  const acknowledge = () => Promise.all(resolvers.splice(0).map((resolve) => resolve()));
  fill(2 + 2 * MAX_OUTBOX_BYTES / OUTBOX_SLICE_BYTES);
  assertEquals(sent, [0, 1]);
  await acknowledge();
  fill(2);
  outbox.clear();
  await acknowledge();
  assertEquals(sent, [0, 1, 2, 3]);
  for (const channel of ["large", "next"]) outbox.push({ channel, text: text.repeat(3) });
  await acknowledge();
  assertEquals(sent.slice(4), ["large", "next"]);
});
