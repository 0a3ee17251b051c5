// @ts-nocheck: test code
import type { Cluster } from "../../../mod.ts";
import { runtimeOf } from "../../../store/wal/_harness.ts";
import type { QueueStats, Task } from "../../messaging.ts";

export const EMPTY: QueueStats = { waiting: 0, delayed: 0, active: 0, failed: 0 };

/** Waits in the member's virtual time, and forever if it crashes meanwhile. */
export function elapse(member: Cluster, ms: number): Promise<void> {
  return new Promise((resolve) =>
    void runtimeOf(member).clock.setTimer(ms, () => member.health.failed || resolve())
  );
}

/** A handler whose tasks run until the test ends them. */
export function gated<T>(): {
  started: (Task<T> & { finish(): void; fail(error: unknown): void })[];
  handler(task: Task<T>): Promise<void>;
} {
  const started: ReturnType<typeof gated<T>>["started"] = [];
  const handler = (task: Task<T>) =>
    new Promise<void>((finish, fail) => void started.push({ ...task, finish, fail }));
  return { started, handler };
}

/** A key whose partition a member leads. */
export function keyLedBy(member: Cluster): string {
  for (let i = 0; i < 10_000; i++) {
    if (member.leader(`k${i}`)?.name === member.self.name) return `k${i}`;
  }
  throw new Error(`${member.self.name} leads no partition`);
}
