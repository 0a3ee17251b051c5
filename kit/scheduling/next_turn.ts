/**
 * Yields to the event loop so that sockets are served.
 *
 * Node and Bun poll sockets between two turns. While immediates follow each other, Deno does so
 * only every 61 turns, so a member that works in turns of 2 ms would respond after 120 ms.
 *
 * @module
 */
import timers from "node:timers";
import { detached } from "../context.ts";

/** The real ones, taken before a test can install fake timers. */
const { setImmediate, setTimeout } = timers;

const TURNS_PER_POLL = 61;
/**
 * After this long without a poll, the next turn waits for a timer, which takes about 2 ms. A call into
 * the thread pool returns sooner, but on a single core it ends before Deno polls.
 */
const MAX_BUSY_MS = 5;
/** The turns that one request takes to be synced and sent end by themselves, and must not wait. */
const FREE_TURNS = 8;
/** Turns that run user code are long, and get no such exemption. */
const MAX_FREE_MS = 20;
const SLOW_TURN_MS = 100;

let acts: (() => void)[] = [];
/** The number of the current turn in an unbroken sequence; 0 if none is scheduled. */
let turn = 0;
let polledMs = 0;
let slowSinceMs = 0;
let slowUntilMs = 0;

/** Reports a turn's length. On Deno an immediate costs the next poll, which after slow turns is worse than waiting for a timer. */
export function reportTurn(blockedMs: number): void {
  if (blockedMs < SLOW_TURN_MS) return;
  const nowMs = performance.now();
  if (nowMs >= slowUntilMs) slowSinceMs = nowMs;
  slowUntilMs = nowMs + 2 * blockedMs + SLOW_TURN_MS;
}

/** Whether slow turns have been reported for at least this long, and until a moment ago. */
export function hasSlowTurns(forMs: number = 0): boolean {
  const nowMs = performance.now();
  return nowMs < slowUntilMs && nowMs - slowSinceMs >= forMs;
}

/** Calls `act` in a later turn of the event loop, in an unspecified async context. Calls keep their order. */
export const nextTurn: (act: () => void) => void = "Deno" in globalThis
  ? nextPolledTurn
  : (act) => void setImmediate(act);

function nextPolledTurn(act: () => void): void {
  acts.push(act);
  if (turn === 0) resume();
}

function resume(): void {
  polledMs = performance.now();
  if (polledMs >= slowUntilMs) return scheduleTurn();
  turn = 1;
  setTimeout(runActs, 0);
}

function runActs(): void {
  const due = acts;
  acts = [];
  turn = 0;
  detached(() => due.forEach((act) => act()));
}

function scheduleTurn(): void {
  turn++;
  for (const act of acts) setImmediate(act);
  acts = [];
  setImmediate(endTurn);
}

/** Runs after the turn's actions and their microtasks. */
function endTurn(): void {
  if (acts.length === 0) turn = 0;
  else detached(continueTurns);
}

/** The first turn has one action, in its caller's context. Later ones must not inherit that. */
function continueTurns(): void {
  if (turn % TURNS_PER_POLL === 0) resume();
  else if (performance.now() - polledMs < (turn < FREE_TURNS ? MAX_FREE_MS : MAX_BUSY_MS)) {
    scheduleTurn();
  } else setTimeout(resume, 0);
}
