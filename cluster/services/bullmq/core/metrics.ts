/**
 * BullMQ's metrics: the number of finished jobs in each minute.
 *
 * @module
 */
import { spanOf } from "./ordered_set.ts";
import type { Queue } from "./queue.ts";
import type { FinishedState } from "./records.ts";

const MINUTE_MS = 60_000;
/** About two years. */
const MAX_POINTS = 2 ** 20;

/** All finished jobs, and the time and count at the last point. */
type Counter = readonly [count: number, pointMs: number, pointCount: number];

export function countFinish(
  queue: Queue,
  state: FinishedState,
  nowMs: number,
  maxPoints: number,
): void {
  const [count, pointMs, pointCount] = queue.setting<Counter>(state) ?? [0, nowMs, 0];
  const minutes = Math.floor(nowMs / MINUTE_MS) - Math.floor(pointMs / MINUTE_MS);
  if (minutes <= 0) return queue.setSetting(state, [count + 1, pointMs, pointCount]);
  const length = Math.min(maxPoints, MAX_POINTS);
  const idle = new Array<number>(Math.min(minutes, length) - 1).fill(0);
  const points = [...idle, count - pointCount, ...pointsOf(queue, state)];
  queue.setSetting(`${state} points`, points.slice(0, length));
  queue.setSetting(state, [count + 1, nowMs, count]);
}

/** The counter, a range of the points from the newest on, and their number. */
export function readMetrics(
  queue: Queue,
  state: FinishedState,
  start: number,
  end: number,
): [string[], string[], number] {
  const points = pointsOf(queue, state);
  const [from, count] = spanOf(start, end, points.length);
  const counter = queue.setting<Counter>(state) ?? [];
  return [counter.map(String), points.slice(from, from + count).map(String), points.length];
}

function pointsOf(queue: Queue, state: FinishedState): readonly number[] {
  return queue.setting(`${state} points`) ?? [];
}
