// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Uploader } from "./uploader.ts";

describe("Uploader", () => {
  it("asks to keep its socket from its seventh upload on", () => {
    const requests = [];
    const post = (request) => (requests.push(request), { write() {}, cancel() {} });
    const uploader = new Uploader({ id: "a", clock: performance, post, expectAck() {} });
    for (let i = 0; i < 7; i++) {
      uploader.send(new Uint8Array(9));
      requests.at(-1).end(200);
    }
    uploader.close();
    assertEquals(requests.map(({ isSteady }) => Number(isSteady)), [0, 0, 0, 0, 0, 0, 1]);
  });

  /** Its first upload, of the byte 0, has waited this long for its response. */
  function waiting(waitedMs, mayCopy = true) {
    const requests = [];
    let nowMs = 0;
    const post = (request) => {
      requests.push(request);
      return { write() {}, cancel: () => request.isCancelled = true };
    };
    const clock = { now: () => nowMs };
    const uploader = new Uploader({ id: "a", mayCopy, clock, post, expectAck() {} });
    uploader.send(Uint8Array.of(0));
    nowMs = waitedMs;
    const send = async (...bytes) => {
      for (const byte of bytes) uploader.send(Uint8Array.of(byte));
      await null;
    };
    const sent = () =>
      requests.map(({ headers, chunks, length }) => {
        assertEquals(length, chunks.length);
        const kind = headers.includes("x-ck-copy") ? "copy" : "upload";
        return `${kind} at ${/offset: (\d+)/.exec(headers)[1]}: ${chunks.join("")}`;
      });
    return { uploader, requests, send, sent };
  }

  it("sends records ahead in a copy while responses are slow, and again in order", async () => {
    const { uploader, requests, send, sent } = waiting(100);
    await send(1, 2);
    requests[1].end(500);
    requests[0].end(200);
    await send(3);
    assertEquals(sent(), ["upload at 0: 0", "copy at 0: 012", "upload at 1: 12", "copy at 1: 123"]);
    uploader.close();
    assertEquals(requests.slice(2).map(({ isCancelled }) => isCancelled), [true, true]);
  });

  it("sends no copy early, to an earlier release, of much data, or beyond four", async () => {
    for (const { uploader, send, sent } of [waiting(99), waiting(100, false)]) {
      await send(1);
      assertEquals(sent().length, 1);
      uploader.close();
    }
    const { uploader, requests, send } = waiting(100);
    for (let i = 1; i < 7; i++) await send(i);
    assertEquals(requests.length, 5);
    requests[1].end(200);
    await send(7);
    assertEquals(requests.length, 6);
    requests[2].end(200);
    uploader.send(new Uint8Array(16 * 1024));
    await null;
    assertEquals(requests.length, 6);
    uploader.close();
  });
});
