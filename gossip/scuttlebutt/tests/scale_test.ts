// @ts-nocheck: test code
import { assert } from "@std/assert";
import { describe, it } from "node:test";
import { churn, crashMs, downsByPauses, meeting, spreadRounds } from "./_harness_scale.ts";

/** Extends Bun's 5 s default timeout for slow tests. */
const LONG = { timeout: 120_000 };

describe("scuttlebutt() at scale", () => {
  it("spreads a write to 10 nodes in 2.3 rounds on average", LONG, () => {
    const { mean, max } = spreadRounds({ nodes: 10, writes: 300, seed: 1 });
    assert(mean > 0.9 * 2.3 && mean < 1.1 * 2.3, `${mean}`);
    assert(max <= 8, `${max}`);
  });

  it("spreads a write to 100 nodes in 4.5 rounds on average", LONG, () => {
    const { mean, max } = spreadRounds({
      nodes: 100,
      writes: 20,
      seed: 2,
      maxPacketBytes: 16_384,
    });
    assert(mean > 0.9 * 4.5 && mean < 1.1 * 4.5, `${mean}`);
    assert(max <= 10, `${max}`);
  });

  it("all of 100 nodes detect a crash within 20 s, after 30 s of uptime", LONG, () => {
    const agesMs = [30, 30, 30, 45, 45, 60, 90, 90].map((age) => age * 1000);
    const tookMs = crashMs({ nodes: 100, seed: 3, agesMs });
    assert(tookMs.every((ms) => ms > 8000 && ms <= 20_000), `${tookMs}`);
  });

  it("tolerates 10 s pauses at 5% packet loss", LONG, () => {
    const downs = downsByPauses({ nodes: 10, seed: 6, pauseMs: 10_000, pauses: 30, loss: 0.05 });
    assert(downs === 0, `${downs}`);
  });

  it("converges quickly with paged digests, without false down events", LONG, () => {
    // A page lists about one in ten.
    const { metMs, downs } = meeting({
      nodes: 90,
      seed: 5,
      maxPacketBytes: 512,
      idBytes: 40,
      listenMs: 40_000,
    });
    assert(metMs <= 15_000, `${metMs}`);
    assert(downs === 0, `${downs}`);
  });

  it("keeps memory and digests bounded under churn", LONG, () => {
    const { digestBytes, records, graves } = churn({ nodes: 12, ids: 60, seed: 4 });
    assert(digestBytes <= 12 * 16, `${digestBytes}`);
    assert(records === 12, `${records}`);
    assert(graves <= 60, `${graves}`);
  });
});
