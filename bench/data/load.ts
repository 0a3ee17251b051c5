/** Load generators and their measurements. */
import { setImmediate } from "node:timers/promises";

/** One process's measurements. */
export interface Done {
  readonly count: number;
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly mostMs: number;
}

/** `number` is the key's. */
type Call = (key: string, number: number, caller: number) => Promise<unknown>;

export const VALUE = "x".repeat(100);
export const KEYS: readonly string[] = Array.from({ length: 30_000 }, (_, i) => `key:${i}`);

/** Runs closed-loop callers for a duration. */
export async function flatOut(callers: number, ms: number, call: Call): Promise<Done> {
  const tookMs: number[] = [];
  const sinceMs = performance.now();
  await Promise.all(Array.from({ length: callers }, async (_, caller) => {
    for (let i = 1, now = performance.now(); now < sinceMs + ms; i++) {
      const number = Math.floor(Math.random() * KEYS.length);
      await call(KEYS[number]!, number, caller);
      const then = performance.now();
      tookMs.push(then - now);
      now = then;
      if (i % 100 === 0) await setImmediate(); // reads that need no network would starve all else
    }
  }));
  return doneOf(tookMs, sinceMs);
}

function doneOf(tookMs: readonly number[], sinceMs: number): Done {
  const perSecond = tookMs.length / (performance.now() - sinceMs) * 1_000;
  const sorted = Float32Array.from(tookMs).sort();
  const at = (share: number) => sorted[Math.floor((sorted.length - 1) * share)]!;
  return { count: sorted.length, perSecond, p50Ms: at(0.5), p99Ms: at(0.99), mostMs: at(1) };
}
