/** The same load for `queue` and for BullMQ, in each of three processes. */
import { setTimeout } from "node:timers/promises";
import { VALUE } from "../load.ts";

/** A task's data. */
export interface Data {
  readonly sentMs: number;
  readonly text: string;
}

/** The queue under test. */
export interface Subject {
  add(all: readonly Data[]): Promise<unknown>;
  work(handler: (data: Data) => void, concurrency: number): { close(): Promise<unknown> };
}

/** The wall time with the resolution of the monotonic clock, so that processes can compare it. */
const wallMs = (() => {
  for (const start = Date.now(); Date.now() === start;);
  const offsetMs = Date.now() - performance.now();
  return () => performance.now() + offsetMs;
})();

/** The functions of one process. */
export function loadOf(subject: () => Subject): {
  add(count: number, callers: number, bulk: number): Promise<void>;
  addSlowly(count: number): Promise<void>;
  work(concurrency: number, quota: number): void;
  done(): number;
  stop(): Promise<number[]>;
} {
  let worker: ReturnType<Subject["work"]>;
  let closed: Promise<unknown> | undefined;
  let done = 0;
  const waitsMs: number[] = [];
  return {
    async add(count, callers, bulk) {
      const all = Array.from({ length: bulk }, () => ({ sentMs: 0, text: VALUE }));
      await Promise.all(Array.from({ length: callers }, async () => {
        while ((count -= bulk) >= 0) await subject().add(all);
      }));
    },
    async addSlowly(count) {
      for (; count > 0; count--) {
        await subject().add([{ sentMs: wallMs(), text: VALUE }]);
        await setTimeout(5);
      }
    },
    work(concurrency, quota) {
      [done, closed] = [0, undefined];
      worker = subject().work(({ sentMs }) => {
        if (sentMs > 0) waitsMs.push(wallMs() - sentMs);
        if (++done === quota) closed = worker.close();
      }, concurrency);
    },
    done: () => done,
    async stop() {
      await (closed ?? worker.close());
      return waitsMs.splice(0);
    },
  };
}
