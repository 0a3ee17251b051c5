import { describePlan, type Plan } from "./plan.ts";
import type { AnyProtocol } from "../protocol.ts";
import { type Outcome, runAnyPlan } from "./run.ts";
import { describeReduction, type Reduction, shrink } from "./shrink.ts";
import { draw, type SwarmOptions } from "./swarm.ts";

/** A campaign with at least this many seeds must reach every situation. */
export const SITUATION_SEEDS = 300;

/** Above this node count, a run takes seconds to minutes. */
const LARGE = 100;

/** Exit codes, the most severe failure first. */
export const EXIT = Object.freeze({
  ok: 0,
  safety: 1,
  usage: 2,
  liveness: 3,
  nondeterminism: 4,
  situations: 5,
  crash: 6,
});

/** Options of {@link campaign}. */
export interface CampaignOptions {
  /** The runs, in order: see {@link drawn}. */
  readonly plans: Iterable<Plan>;
  /** The protocol, with or without a planted bug. */
  readonly protocol: AnyProtocol;
  /** Maximum runs for shrinking a failure. @default {150}, or 15 for large clusters */
  readonly maxShrinkRuns?: number;
  /** Multiples of this seed run twice to check determinism; 0 disables it. @default {50} */
  readonly twiceEvery?: number;
  /** Ends at the first failure. @default {false} */
  readonly stopAtFailure?: boolean;
  /** Called before each run. */
  readonly began?: (plan: Plan) => void;
  /** Called after each run. */
  readonly ended?: (plan: Plan, outcome: Outcome) => void;
  /** Receives each line of a failure report. */
  readonly log?: (line: string) => void;
  /** Extra flags for the printed replay command, such as ` --bug NAME`. */
  readonly replayFlags?: string;
}

/** A run that failed. */
export interface Failure {
  readonly seed: number;
  readonly kind: "safety" | "liveness" | "nondeterminism" | "crash";
  readonly invariant: string;
  readonly step: number;
  readonly detail: string;
  /** The shrunk run. */
  readonly reduction: Reduction | undefined;
}

/** The result of a campaign. */
export interface CampaignResult {
  /** Number of runs. */
  readonly seeds: number;
  /** The first seed. */
  readonly firstSeed: number | undefined;
  /** Total number of events. */
  readonly events: number;
  /** Total virtual time. */
  readonly virtualMs: number;
  /** The longest recovery, milliseconds. */
  readonly worstRecoveryMs: number;
  /** For each situation: the runs that reached it, its total occurrences and the first seed. */
  readonly situations: ReadonlyMap<
    string,
    { readonly runs: number; readonly hits: number; readonly firstSeed: number }
  >;
  /** Situations that never occurred. */
  readonly missing: readonly string[];
  readonly failures: readonly Failure[];
  /** See {@link EXIT}. */
  readonly exitCode: number;
}

/** Generates the plans of consecutive seeds. */
export function* drawn(
  protocol: AnyProtocol,
  seeds: Omit<SwarmOptions, "seed"> & { readonly from: number; readonly count: number },
): Iterable<Plan> {
  const { from, count, ...options } = seeds;
  for (let seed = from; seed < from + count; seed++) yield draw(protocol, { ...options, seed });
}

/** Runs plans and aggregates their outcomes. */
export function campaign(options: CampaignOptions): CampaignResult {
  const { protocol, twiceEvery = 50, log = () => {}, replayFlags = "" } = options;
  const situations = new Map<string, { runs: number; hits: number; firstSeed: number }>();
  const failures: Failure[] = [];
  let [seeds, events, virtualMs, worstRecoveryMs] = [0, 0, 0, 0];
  let firstSeed: number | undefined;
  const replay = (plan: Plan): Outcome => runAnyPlan(protocol, plan);
  for (const plan of options.plans) {
    const { seed } = plan;
    options.began?.(plan);
    firstSeed ??= seed;
    seeds++;
    let outcome: Outcome;
    try {
      outcome = replay(plan);
    } catch (error) {
      const detail = error instanceof Error ? error.stack ?? error.message : String(error);
      failures.push({
        seed,
        kind: "crash",
        invariant: "no-crash",
        step: 0,
        detail,
        reduction: undefined,
      });
      log(`FAIL seed=${seed} step=0 invariant=no-crash ${detail}`);
      if (options.stopAtFailure) break;
      continue;
    }
    options.ended?.(plan, outcome);
    events += outcome.step;
    virtualMs += outcome.atMs;
    worstRecoveryMs = Math.max(worstRecoveryMs, outcome.recoveredMs ?? 0);
    for (const [situation, hits] of outcome.situations) {
      const known = situations.get(situation) ?? { runs: 0, hits: 0, firstSeed: seed };
      situations.set(situation, { ...known, runs: known.runs + 1, hits: known.hits + hits });
    }
    if (outcome.violation !== undefined) {
      const { maxShrinkRuns = plan.nodes > LARGE ? 15 : 150 } = options;
      failures.push(failed(plan, outcome, { log, maxShrinkRuns, replayFlags, run: replay }));
      if (options.stopAtFailure) break;
    } else if (twiceEvery > 0 && seed % twiceEvery === 0) {
      const second = replay(plan);
      if (second.traceHash !== outcome.traceHash || second.step !== outcome.step) {
        const detail = `${outcome.traceHash} and ${second.traceHash}`;
        failures.push({
          seed,
          kind: "nondeterminism",
          invariant: "deterministic",
          step: outcome.step,
          detail,
          reduction: undefined,
        });
        log(`FAIL seed=${seed} step=${outcome.step} invariant=deterministic ${detail}`);
      }
    }
  }
  return withExitCode(protocol, {
    seeds,
    firstSeed,
    events,
    virtualMs,
    worstRecoveryMs,
    situations,
    failures,
  });
}

/** Merges campaigns of one protocol, given in seed order. */
export function mergeCampaigns(
  protocol: AnyProtocol,
  results: readonly CampaignResult[],
): CampaignResult {
  const situations = new Map<string, { runs: number; hits: number; firstSeed: number }>();
  for (const result of results) {
    for (const [situation, { runs, hits, firstSeed }] of result.situations) {
      const known = situations.get(situation) ?? { runs: 0, hits: 0, firstSeed };
      known.runs += runs;
      known.hits += hits;
      situations.set(situation, known);
    }
  }
  const sum = (of: (result: CampaignResult) => number): number =>
    results.reduce((total, result) => total + of(result), 0);
  return withExitCode(protocol, {
    seeds: sum(({ seeds }) => seeds),
    firstSeed: results.find(({ firstSeed }) => firstSeed !== undefined)?.firstSeed,
    events: sum(({ events }) => events),
    virtualMs: sum(({ virtualMs }) => virtualMs),
    worstRecoveryMs: Math.max(0, ...results.map(({ worstRecoveryMs }) => worstRecoveryMs)),
    situations,
    failures: results.flatMap(({ failures }) => failures),
  });
}

function withExitCode(
  protocol: AnyProtocol,
  totals: Omit<CampaignResult, "missing" | "exitCode">,
): CampaignResult {
  const { seeds, situations, failures } = totals;
  const missing = protocol.situations.filter((situation) => !situations.has(situation));
  const kinds = new Set(failures.map(({ kind }) => kind));
  const exitCode = kinds.has("safety")
    ? EXIT.safety
    : kinds.has("crash")
    ? EXIT.crash
    : kinds.has("nondeterminism")
    ? EXIT.nondeterminism
    : kinds.has("liveness")
    ? EXIT.liveness
    : seeds >= SITUATION_SEEDS && missing.length > 0
    ? EXIT.situations
    : EXIT.ok;
  return { ...totals, missing, exitCode };
}

/** Returns the command that replays a plan. */
export function replayCommand(
  plan: Pick<Plan, "protocol" | "seed" | "requestedNodes" | "maxNodes">,
  reduction: Reduction = {},
  flags = "",
): string {
  const { protocol, seed, requestedNodes, maxNodes } = plan;
  return `deno task sim --protocol ${protocol} --seed ${seed} --replay${flags}` +
    (requestedNodes === undefined ? "" : ` --nodes ${requestedNodes}`) +
    (maxNodes === undefined ? "" : ` --most-nodes ${maxNodes}`) + describeReduction(reduction);
}

function failed(
  plan: Plan,
  outcome: Outcome,
  options: {
    readonly log: (line: string) => void;
    readonly maxShrinkRuns: number;
    readonly replayFlags: string;
    readonly run: (plan: Plan) => Outcome;
  },
): Failure {
  const { seed } = plan;
  const { invariant, kind, detail } = outcome.violation!;
  const { log, maxShrinkRuns, replayFlags } = options;
  log(
    `FAIL seed=${seed} step=${outcome.step} invariant=${invariant} (${kind}) at ${outcome.atMs} ms: ${detail}`,
  );
  log(`  replay: ${replayCommand(plan, {}, replayFlags)}`);
  log(`  config: ${describePlan(plan)}`);
  if (maxShrinkRuns === 0) {
    return { seed, kind, invariant, step: outcome.step, detail, reduction: undefined };
  }
  const small = shrink(plan, outcome, { run: options.run, maxRuns: maxShrinkRuns });
  log(
    `  shrunk: ${small.plan.nodes} nodes, ${small.plan.actions.length} of ${plan.actions.length} faults, ` +
      `step ${small.outcome.step}, after ${small.runs} runs: ${small.outcome.violation!.detail}`,
  );
  for (const { fault, atMs, forMs, details } of small.plan.actions) {
    log(`    at ${atMs} ms, for ${forMs} ms: ${fault} ${JSON.stringify(details)}`);
  }
  log(`  replay: ${replayCommand(plan, small.reduction, replayFlags)}`);
  return { seed, kind, invariant, step: outcome.step, detail, reduction: small.reduction };
}
