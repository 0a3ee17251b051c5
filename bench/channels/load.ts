/** The load that members and Redis clients both run: each process publishes, and gets every message. */
import process from "node:process";
import { setTimeout as delay } from "node:timers/promises";
import { VALUE } from "../data/load.ts";

/** About 130 bytes as JSON. */
export interface Event {
  readonly from: number;
  readonly number: number;
  readonly text: string;
}

/** The operations that a process implements. */
export interface Bus {
  subscribe(listener: (event: Event) => void): Promise<unknown>;
  publish(event: Event): Promise<unknown>;
}

/** The functions that the benchmark calls in a process. */
export type Load = {
  subscribe(index: number): Promise<void>;
  /** Runs closed-loop publishers for a duration. Returns the cumulative number published. */
  publish(publishers: number, ms: number): Promise<number>;
  /** Waits until a cumulative number of messages has arrived. */
  received(count: number): Promise<void>;
  cpuMs(): number;
};

const LOSS_TIMEOUT_MS = 10_000;

export function loadOn(bus: Bus): Load {
  const last = [0, 0, 0];
  let [from, published, received, disordered] = [0, 0, 0, 0];
  return {
    async subscribe(index) {
      from = index;
      await bus.subscribe((event) => {
        received++;
        if (event.number !== ++last[event.from]!) disordered++;
      });
    },
    async publish(publishers, ms) {
      let isOver = false;
      setTimeout(() => isOver = true, ms);
      await Promise.all(Array.from({ length: publishers }, async () => {
        while (!isOver) await bus.publish({ from, number: ++published, text: VALUE });
      }));
      return published;
    },
    async received(count) {
      const untilMs = performance.now() + LOSS_TIMEOUT_MS;
      while (received < count && performance.now() < untilMs) await delay(5);
      if (received === count && disordered === 0) return;
      throw new Error(`${received} of ${count} messages arrived, ${disordered} out of order`);
    },
    cpuMs: () => (process.cpuUsage().user + process.cpuUsage().system) / 1_000,
  };
}
