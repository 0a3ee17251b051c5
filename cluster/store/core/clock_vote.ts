/**
 * Decides by which clock a member stamps and expires entries. Each clock is given as an offset: its
 * wall time minus this member's monotonic time.
 *
 * @module
 */
import { assert } from "../../../kit/pure/assert.ts";

/** A clock that differs from most members' by more than this is wrong. */
export const MAX_SKEW_MS = 5_000;
/**
 * An entry that expires within this time is read from its leader. A clock that is further behind
 * serves it late, until the leader's deletion arrives. No caller sees it absent before that.
 */
export const LOCAL_READ_MARGIN_MS = 1_000;
/** The members whose clocks are compared, including this one. */
export const MAX_VOTERS = 7;
/** Fewer members cannot outvote a clock. */
export const MIN_VOTERS = 3;

/** One round of samples, in a cluster that has had three members. */
export interface ClockSamples {
  readonly ownMs: number;
  /** The clocks of the peers that responded. */
  readonly peersMs: readonly number[];
  /** The number of peers that were asked. */
  readonly asked: number;
  /** The number of members, including this one and those that are down. */
  readonly members: number;
}

/** A choice of clock. */
export interface Correction {
  readonly offsetMs: number;
  /** How far the local clock was ahead of it; 0 if the local clock is the choice. */
  readonly skewMs: number;
}

/** The outcome of a round. */
export interface ClockVote extends Correction {
  /** `known`: an earlier majority still decides. `earliest`: there was none, or it is refuted. */
  readonly basis: "majority" | "known" | "earliest";
  /** The last choice that a sample confirmed. */
  readonly confirmed: Correction;
  /** The difference between clocks among which no majority has decided, or 0 within the tolerance. */
  readonly disputedMs: number;
}

/** Whether most members have responded, or all that were asked. The first member of a boot can ask none yet. */
export function isSufficient({ peersMs, asked, members }: ClockSamples): boolean {
  if (asked === 0) return members <= 1;
  return peersMs.length >= Math.min(asked, majorityOf(members) - 1);
}

/** Chooses the majority's clock, or else keeps the last majority's, or else takes the earliest. */
export function voteOnClocks(samples: ClockSamples, last: ClockVote | undefined): ClockVote {
  const { ownMs, peersMs, members } = samples;
  const clocksMs = [ownMs, ...peersMs].sort((a, b) => a - b);
  const majority = majorityOf(Math.max(members, clocksMs.length));
  // Most members are at or above `lowMs`, and most are at or below `highMs`.
  const lowMs = clocksMs.at(-majority) ?? -Infinity;
  const highMs = clocksMs[majority - 1] ?? Infinity;
  assert(lowMs <= highMs, "two majorities of clocks overlap");
  const isPossible = (ms: number) => ms >= lowMs - MAX_SKEW_MS && ms <= highMs + MAX_SKEW_MS;

  const choose = (basis: ClockVote["basis"], chosenMs: number): ClockVote => {
    const offsetMs = agree(ownMs, chosenMs) ? ownMs : chosenMs;
    const choice = { offsetMs, skewMs: ownMs - offsetMs };
    // A choice that no clock shows is a guess, as is one that only follows a jump of the local clock.
    const isGuess = last !== undefined && !peersMs.some((ms) => agree(ms, offsetMs)) &&
      basis !== "majority" && !agree(ownMs, last.confirmed.offsetMs);
    const spreadMs = clocksMs.at(-1)! - Math.min(clocksMs[0]!, offsetMs);
    return {
      ...choice,
      basis,
      confirmed: isGuess ? last.confirmed : choice,
      disputedMs: basis === "earliest" && spreadMs > MAX_SKEW_MS ? spreadMs : 0,
    };
  };

  if (agree(lowMs, highMs)) return choose("majority", isPossible(ownMs) ? ownMs : lowMs);
  const keptMs = last && continuationsOf(last.confirmed, samples).find(isPossible);
  if (keptMs !== undefined && last?.basis !== "earliest") return choose("known", keptMs);
  if (lowMs > -Infinity) return choose("earliest", lowMs);
  const isComplete = peersMs.length > 0 && peersMs.length >= samples.asked;
  return choose("earliest", Math.min(clocksMs[0]!, isComplete ? Infinity : keptMs ?? Infinity));
}

/**
 * The clocks that may continue an earlier choice, the likeliest first. A step of the local wall clock
 * leaves the chosen offset right. A suspend stops the monotonic clock, and leaves the skew right.
 */
function continuationsOf({ offsetMs, skewMs }: Correction, samples: ClockSamples): number[] {
  const { ownMs, peersMs, asked, members } = samples;
  const keepsOldSample = peersMs.length < asked || (peersMs.length === 0 && members > 1);
  return [
    ...[ownMs, ...peersMs].filter((ms) => agree(ms, offsetMs)),
    ...keepsOldSample ? [offsetMs] : [],
    Math.max(offsetMs, ownMs - skewMs), // no suspend sets the time back
  ];
}

function majorityOf(members: number): number {
  return (Math.min(Math.max(members, MIN_VOTERS), MAX_VOTERS) >> 1) + 1;
}

function agree(aMs: number, bMs: number): boolean {
  return Math.abs(aMs - bMs) <= MAX_SKEW_MS;
}
