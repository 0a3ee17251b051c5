import { Agent, request } from "node:http";
import { setTimeout as delay } from "node:timers/promises";

/** The number of completed calls, and their latencies. */
export interface Timing {
  readonly count: number;
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

export function timingOf(samplesMs: readonly number[], tookMs: number): Timing {
  const sorted = Float64Array.from(samplesMs).sort();
  const count = sorted.length;
  const at = (share: number) => sorted[Math.floor(count * share)] ?? NaN;
  return { count, perSecond: count / tookMs * 1_000, p50Ms: at(0.5), p99Ms: at(0.99) };
}

/** Each caller begins its next call when its last has ended. */
export async function closedLoop(
  callers: number,
  forMs: number,
  call: (caller: number, count: number) => Promise<unknown>,
): Promise<Timing> {
  const samplesMs: number[] = [];
  const beganMs = performance.now();
  await Promise.all(Array.from({ length: callers }, async (_, caller) => {
    for (let count = 0; performance.now() < beganMs + forMs; count++) {
      const atMs = performance.now();
      await call(caller, count);
      samplesMs.push(performance.now() - atMs);
    }
  }));
  return timingOf(samplesMs, performance.now() - beganMs);
}

/** Starts calls at a fixed rate until `signal` aborts. @returns Their number. */
export async function openLoop(
  perSecond: number,
  signal: AbortSignal,
  begin: (count: number) => void,
): Promise<number> {
  let count = 0;
  for (const beganMs = performance.now(); !signal.aborted; await delay(2)) {
    const due = (performance.now() - beganMs) * perSecond / 1_000;
    while (count < due) begin(count++);
  }
  return count;
}

/** Runs an action for each number below `count`, with limited concurrency. */
export async function forEachBelow(
  count: number,
  atOnce: number,
  act: (index: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  await Promise.all(Array.from({ length: atOnce }, async () => {
    while (next < count) await act(next++);
  }));
}

/** Idle connections are closed here before a server would. */
const pool = new Agent({ keepAlive: true, timeout: 2_000 });

/**
 * Returns the response body from a local port. `isAlone` uses a new connection, since Deno repeats
 * even a POST when a reused connection breaks.
 *
 * @throws {Error} Unless the status is 200.
 */
export function http(
  method: string,
  port: number,
  path: string,
  { isAlone = false }: { readonly isAlone?: boolean } = {},
): Promise<string> {
  const agent = isAlone ? false : pool;
  return new Promise((resolve, reject) => {
    request({ host: "127.0.0.1", port, path, method, agent }, (response) => {
      const { statusCode } = response;
      let body = "";
      response.on("data", (chunk) => body += chunk).on("error", reject);
      response.on(
        "end",
        () => statusCode === 200 ? resolve(body) : reject(new Error(`${statusCode} ${body}`)),
      );
    }).on("error", reject).end();
  });
}
