// @ts-nocheck: test code
/** Helpers for scenarios in a {@link World}. */
import { World, type WorldNode } from "./_harness.ts";
import type { SwimOptions, SwimPreset } from "../options.ts";
import { swim } from "../swim.ts";

/** Seeds of the scenarios that are cheap enough to run several times. */
export const SEEDS: readonly number[] = [1, 2, 3];
/** Extends Bun's 5 s default timeout for slow tests. */
export const LONG: { readonly timeout: number } = { timeout: 120_000 };

/** A world of nodes with these settings. */
export function world(seed: number, options: SwimOptions | SwimPreset = {}): World {
  return new World({ seed, strategy: swim(options) });
}

/** Returns the nodes' names. */
export function names(nodes: readonly WorldNode[]): readonly string[] {
  return nodes.map(({ name }) => name);
}

/** Returns the names dropped from any view since a given time. */
export function lost(nodes: readonly WorldNode[], since = 0): readonly string[] {
  return nodes.flatMap((node) => node.lost.filter(({ at }) => at >= since).map(({ name }) => name));
}

/** Sums a counter across nodes. */
export function counted(
  nodes: readonly WorldNode[],
  counter: "suspicion" | "refutation" | "lateTimer",
): number {
  return nodes.reduce((sum, { counters }) => sum + (counters.get(counter) ?? 0), 0);
}

/** Asserts that gossip quickly reaches most nodes, and that push/pull reaches the rest. */
export function spreads(
  w: World,
  nodes: readonly WorldNode[],
  update: { readonly what: string; readonly known: (node: WorldNode) => boolean },
): void {
  const { what, known } = update;
  const most = Math.ceil(nodes.length * 3 / 4);
  w.until(() => nodes.filter(known).length >= most, 2000, `most know: ${what}`);
  w.until(() => nodes.every(known), 90_000, `all know: ${what}`);
}
