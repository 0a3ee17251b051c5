/**
 * Makes the application's thread a task of each leadership, so that a handoff waits for it.
 *
 * @module
 */
import type { MemberRuntime } from "../../member/member_runtime.ts";
import type { Application } from "../protocol.ts";
import type { SharedMemory } from "../shared_memory.ts";
import { whileHeld } from "../user_code.ts";

export function relayLeaderships(
  { leaderships, clock }: MemberRuntime,
  application: Application,
  shared: SharedMemory,
  tier: "application" | "objects",
): void {
  leaderships.add((partition, held) => {
    if (tier === "application") shared.leading.set(partition, held.token);
    held.signal.addEventListener("abort", () => {
      if (tier === "application") shared.leading.set(partition, 0);
      shared.writing.set(partition, leaderships.epochOf(partition) ?? 0);
    });
    return whileHeld(clock, held.signal, () => application.lead(tier, partition, held));
  }, tier);
}

/** Also makes the shutdown wait for the objects there. */
export function relayObjects(
  runtime: MemberRuntime,
  application: Application,
  shared: SharedMemory,
): void {
  relayLeaderships(runtime, application, shared, "objects");
  for (const stage of ["quiet", "handlers", "objects"] as const) {
    let isRunning = true;
    const end = (): boolean => isRunning = false;
    runtime.shutdown.add(stage, {
      stop: () => void application.stop(stage).then(end, end),
      isRunning: () => isRunning,
    });
  }
  runtime.drains.add((signal) => application.drain({ signal }));
}
