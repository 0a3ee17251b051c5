import type { Prng } from "../../kit/pure/prng.ts";
import { between, chance, oneOf, some } from "../draw.ts";
import type { Action, Plan } from "./plan.ts";
import { Streams } from "../../kit/pure/prng.ts";
import type { AnyProtocol, Drawable } from "../protocol.ts";

/** Options of {@link draw}. */
export interface SwarmOptions {
  readonly seed: number;
  /** The node count, which is random by default. */
  readonly nodes?: number;
  /** Caps the generated node count. Run time is quadratic in it. @default {1000} */
  readonly maxNodes?: number;
}

/** Fraction of runs with at least {@link HUGE} nodes. */
const HUGE_SHARE = 0.035;
/** One in this many consecutive seeds has nearly the maximum node count. */
const LARGEST_EVERY = 250;
/** Runs with more nodes than this are shortened. */
const HUGE = 100;
const HUGE_RUN_MS = 40_000;

/**
 * Generates a plan by swarm testing (Groce et al. 2012). It first enables a subset of faults
 * (usually a few, sometimes only pauses or none), then chooses their number, timing and severity.
 * Enabling all faults at once would let one mask another.
 */
export function draw(protocol: AnyProtocol, options: SwarmOptions): Plan {
  const { seed } = options;
  const random = new Streams(seed).named("plan");
  const ownWorld = "run" in protocol;
  const sizes = new Streams(seed).named("size");
  const drawnNodes = protocol.nodes?.(sizes) ?? sizeOf(seed, sizes);
  const nodes = options.nodes ?? Math.min(drawnNodes, options.maxNodes ?? Infinity);
  const { settings, ...pace } = protocol.draw(
    new Streams(seed).named(`settings:${protocol.name}`),
    nodes,
  );
  const runMs = nodes > HUGE ? Math.min(pace.runMs, HUGE_RUN_MS) : pace.runMs;
  const startMs = ownWorld ? protocol.startMs : 5000;
  const chosen = faultsOf(random, protocol.faults).slice(0, nodes > HUGE ? 2 : undefined);
  const actions: Omit<Action, "id">[] = [];
  for (const fault of chosen) {
    for (let i = between(random, 1, 3); i > 0; i--) {
      const atMs = startMs + Math.floor(random() * runMs * 0.8);
      const drawn = fault.draw(random, { nodes, maxDurationMs: Math.floor(runMs / 2) });
      actions.push({ fault: fault.name, atMs, ...drawn });
    }
  }
  actions.sort((a, b) => a.atMs - b.atMs);
  return Object.freeze({
    seed,
    protocol: protocol.name,
    ...(options.nodes === undefined ? {} : { requestedNodes: options.nodes }),
    ...(nodes < drawnNodes && options.nodes === undefined ? { maxNodes: nodes } : {}),
    nodes,
    settings,
    latencyMs: oneOf<readonly [number, number]>(random, [[0.1, 1], [0.5, 5], [5, 40]]),
    rejoinIntervalMs: oneOf(random, [10_000, 30_000, 60_000]),
    splitStart: chance(random, 0.1),
    actions: Object.freeze(actions.map((action, id) => Object.freeze({ id, ...action }))),
    quietAtMs: startMs + runMs,
    maxWaitingPackets: oneOf(random, [8, 64, 1024]),
  });
}

/**
 * Chooses 3 to 1,000 nodes. Most bugs need few, and run time is quadratic, so only a few percent of
 * seeds exceed 100, and three quarters of those stay within 160. One in every 250 has at least 900.
 */
function sizeOf(seed: number, random: Prng): number {
  if (seed % LARGEST_EVERY === LARGEST_EVERY - 1) return between(random, 900, 1000);
  const kind = random();
  if (kind < HUGE_SHARE) {
    if (random() < 0.75) return between(random, 100, 160);
    const share = random();
    return 100 + Math.floor(901 * share * share);
  }
  if (kind < HUGE_SHARE + 0.05) return between(random, 21, 60);
  return between(random, 3, oneOf(random, [6, 12, 20]));
}

function faultsOf(random: Prng, faults: Drawable["faults"]): Drawable["faults"] {
  if (chance(random, 0.05)) return [];
  if (chance(random, 0.15)) return faults.filter(({ name }) => name === "pause");
  const pool = faults.flatMap((fault) => Array.from({ length: fault.weight ?? 1 }, () => fault));
  return [...new Set(some(random, pool, between(random, 1, 7)))];
}
