// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { REQUEST } from "../../member/relay/protocol.ts";
import { nextTurn } from "../../../kit/scheduling/next_turn.ts";
import { VirtualClock } from "../../../tests/support/virtual_clock.ts";
import { Writer } from "../../../transport/rpc/encoding.ts";
import { Link } from "./link.ts";

const MIB = 2 ** 20;

/** A link whose peer responds to no ping. In each `second()` the network may carry one read or write. */
function slowLink() {
  let read, written;
  const clock = new VirtualClock();
  const conn = {
    remoteAddr: "peer",
    read: () => new Promise((resolve) => read = resolve),
    write: () => new Promise((resolve) => written = resolve),
    abort() {},
  };
  const link = new Link(conn, {
    clock,
    wallMs: () => clock.now(),
    timeoutMs: 60_000,
    onClose() {},
  });
  const second = async (carry) => {
    await new Promise(nextTurn);
    carry({ read, written });
    await new Promise(nextTurn);
    clock.run(1_000);
  };
  return { link, second, [Symbol.dispose]: () => link.close() };
}

function responseOf(value) {
  let message;
  const writer = new Writer((bytes) => message = bytes);
  writer.begin();
  writer.uint(1);
  writer.uint(1);
  writer.symbol(REQUEST.name);
  REQUEST.response.write(writer, value);
  writer.end();
  writer.flush();
  return message;
}

describe("a client's link", () => {
  it("stays open while a large request leaves and a large response arrives", async () => {
    using slow = slowLink();
    const response = slow.link.request({ type: "bullmq", request: "x".repeat(8 * MIB) });
    response.catch(() => {});
    for (let i = 0; i < 8; i++) await slow.second(({ written }) => written());
    const bytes = responseOf({ type: "result", value: "done" });
    for (const byte of bytes) await slow.second(({ read }) => read(Uint8Array.of(byte)));
    assertEquals((await response).value, "done");
  });

  it("closes when only its own pings leave", async () => {
    using slow = slowLink();
    const failed = assertRejects(() => slow.link.request({ type: "ready" }), Error, "sent nothing");
    for (let i = 0; i < 6; i++) await slow.second(({ written }) => written());
    await failed;
  });
});
