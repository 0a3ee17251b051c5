// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Downloader, ROLLOVER_CHUNKS } from "./downloader.ts";
import { MAX_QUEUED_BYTES } from "./protocol.ts";

/** A downloader whose first response is due to roll over. */
function due() {
  const requests = [], seen = [];
  const downloader = new Downloader(
    { cancel() {} },
    {
      id: "id",
      timeoutMs: 1,
      post: (request) => (requests.push(request), { cancel() {} }),
      onData: ([byte]) => byte > 0 && seen.push(byte),
      onEnd: () => seen.push("end"),
    },
  );
  const pad = () => {
    for (let i = 0; i < ROLLOVER_CHUNKS; i++) downloader.receive(Uint8Array.of(0));
  };
  pad();
  return { downloader, requests, seen, pad };
}

describe("Downloader", () => {
  it("keeps the order in every interleaving of two responses", () => {
    for (let choices = 0; choices < 64; choices++) {
      const { downloader, requests: [next], seen } = due();
      const old = [1, 2].map((byte) => () => downloader.receive(Uint8Array.of(byte)));
      const fresh = [3, 4].map((byte) => () => next.body(Uint8Array.of(byte)));
      old.push(() => downloader.end(200));
      fresh.push(() => next.end(200));
      for (let i = 0; i < 6; i++) {
        ((choices >> i & 1 && fresh.shift()) || old.shift() || fresh.shift())();
      }
      assertEquals(seen, [1, 2, 3, 4, "end"], `choices ${choices}`);
    }
  });

  it("delivers nothing after a broken response", () => {
    const { downloader, requests: [next], seen } = due();
    next.body(Uint8Array.of(3));
    downloader.end(new Error("stalled"));
    assertEquals(seen, ["end"]);
  });

  it("repeats a failed request with the same number", () => {
    const { requests, seen, pad } = due();
    requests[0].end(429);
    pad();
    assertEquals([requests[1].headers, seen], [requests[0].headers, []]);
  });

  it("bounds the bytes that it holds", () => {
    const { requests: [next], seen } = due();
    next.body(new Uint8Array(MAX_QUEUED_BYTES + 1));
    assertEquals(seen, ["end"]);
  });
});
