// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { VirtualClock } from "../../tests/support/virtual_clock.ts";
import { LivenessMonitor } from "../liveness/monitor.ts";
import { Uploader } from "./uploader.ts";

function uploading(options) {
  const clock = new VirtualClock();
  const requests = [];
  const post = (request) => {
    const written = request.chunks.map(({ length }) => length);
    const sent = [];
    requests.push({ ...request, written, sent });
    return {
      write: ({ length }) => written.push(length),
      afterSent: (callback) => sent.push(callback),
      recordProgress() {},
      cancel() {},
    };
  };
  const uploader = new Uploader({ id: "a", clock, post, expectAck() {}, ...options });
  return { clock, requests, uploader };
}

async function probed(maxHoldMs, pace) {
  const all = uploading({ maxHoldMs, pace });
  all.uploader.send(new Uint8Array(9));
  all.uploader.onProgress(1);
  await all.clock.advance(100);
  all.requests[0].end(200);
  return all;
}

async function held() {
  const all = await probed(4_000, () => "late");
  all.uploader.send(new Uint8Array(9));
  return all;
}

describe("Uploader", () => {
  it("reports a record as sent only by the socket of the upload that holds it", () => {
    const { requests, uploader } = uploading({ maxHoldMs: 0, pace: () => "normal" });
    const sent = [];
    uploader.afterSent(() => sent.push("nothing"));
    for (const name of ["first", "queued"]) {
      uploader.send(new Uint8Array(9));
      uploader.afterSent(() => sent.push(name));
    }
    assertEquals(sent, ["nothing"]);
    for (const callback of requests[0].sent) callback();
    requests[0].end(200);
    assertEquals(sent, ["nothing", "first"]);
    for (const callback of requests[1].sent) callback();
    assertEquals(sent, ["nothing", "first", "queued"]);
  });

  it("asks to keep its socket from its seventh upload on", () => {
    const { requests, uploader } = uploading({ maxHoldMs: 0, pace: () => "normal" });
    for (let i = 0; i < 7; i++) {
      uploader.send(new Uint8Array(9));
      requests.at(-1).end(200);
    }
    assertEquals(requests.map(({ isSteady }) => Number(isSteady)), [0, 0, 0, 0, 0, 0, 1]);
  });

  it("sends a busy loop's records at once, with a byte between them, and pads after 4 s", async () => {
    const { clock, requests, uploader } = await held();
    await clock.advance(1_200);
    uploader.send(new Uint8Array(20));
    await clock.advance(2_799);
    assertEquals(requests[1].written, [9, 1, 1, 20, 1, 1, 1, 1, 1]);
    await clock.advance(1);
    assertEquals([requests.length, requests[1].written.at(-1)], [2, 8_192 - 27]);
  });

  it("keeps an upload open for as long as turns are slow, up to the acceptor's limit", async () => {
    for (const [slowMs, endMs] of [[60_000, 60_000], [Infinity, 240_000]]) {
      let pace = "slow";
      const { clock, requests, uploader } = await probed(240_000, () => pace);
      uploader.prepare();
      uploader.prepare();
      await clock.advance(endMs - 1);
      assertEquals(requests[1].written, Array(endMs / 500).fill(1));
      if (slowMs === endMs) pace = "normal";
      await clock.advance(1);
      assertEquals(requests[1].written.at(-1), 65_537 - endMs / 500);
    }
  });

  it("opens no upload ahead on quick turns, for a short hold, or at its end", async () => {
    for (
      const [maxHoldMs, pace, end] of [
        [240_000, "late"],
        [4_000, "slow"],
        [240_000, "slow", "flushed"],
        [240_000, "slow", "close"],
      ]
    ) {
      const { requests, uploader } = await probed(maxHoldMs, () => pace);
      await uploader[end]?.();
      uploader.prepare();
      assertEquals(requests.length, 1);
    }
  });

  it("sends no padding after a full upload, or once it is closed", async () => {
    for (const end of [(one) => one.send(new Uint8Array(8_192)), (one) => one.close()]) {
      const { clock, requests, uploader } = await held();
      end(uploader);
      const written = [...requests[1].written];
      await clock.advance(9_000);
      assertEquals(requests[1].written, written);
      if (written.length > 1) requests[1].end(200);
      assertEquals(requests.length, 2);
    }
  });
});

describe("the signal of a busy event loop", () => {
  it("holds from a tick's being 25 ms overdue until a tick is on time", () => {
    let [nowMs, tick] = [0, undefined];
    const clock = { now: () => nowMs, setTimer: (_, fire) => (tick = fire, () => {}) };
    const monitor = new LivenessMonitor(clock);
    const watch = monitor.watch("a", {});
    const lateAt = (ms) => (nowMs = ms, monitor.isLate);
    assertEquals([lateAt(274), lateAt(275)], [false, true]);
    tick();
    assertEquals(lateAt(525), true);
    tick();
    assertEquals([lateAt(526), lateAt(900)], [false, true]);
    watch.stop();
    tick();
    assertEquals(lateAt(9_000), false);
  });
});
