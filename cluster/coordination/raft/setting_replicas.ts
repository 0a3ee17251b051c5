/**
 * Holds the acknowledgement of a setting until `minReplicas` members have it. Raft commits on a
 * majority of the voters, which in a cluster of two, or one that is forming, is a single member.
 *
 * @module
 */
import type { Clock } from "../../../kit/clock.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import type { RaftNode } from "../../../raft/mod.ts";
import { minReplicasOf } from "../core/bootstrap/cohort.ts";
import type { Command } from "../core/commands.ts";
import { canHostReplicas } from "../core/replicas/planning.ts";
import type { State } from "../core/state.ts";
import { timingOf } from "../core/timing.ts";

/** Options of {@link awaitReplicas}. */
export interface AwaitReplicasOptions {
  readonly clock: Clock;
  readonly leaseMs: number;
  readonly state: () => State;
}

/** Whether a command is a user's write, which no member would repeat after its loss. */
export function isSetting(command: Command): boolean {
  return command.type === "set" ||
    (command.type === "configureQueue" && command.paused !== undefined);
}

/**
 * Resolves once enough members have the log up to a committed index.
 *
 * @throws {Error} When that takes longer than an attempt, or the node no longer leads.
 */
export async function awaitReplicas(
  node: Pick<RaftNode, "status">,
  index: number,
  { clock, leaseMs, state }: AwaitReplicasOptions,
): Promise<void> {
  const { attemptMs, pollMs } = timingOf(leaseMs);
  const untilMs = clock.now() + attemptMs;
  for (let delayMs = 1;; delayMs = Math.min(2 * delayMs, pollMs)) {
    const { role, peers } = node.status;
    const needed = Math.min(minReplicasOf(state()), state().members.filter(canHostReplicas).length);
    const holders = 1 + peers.filter(({ match }) => match >= index).length;
    if (holders >= needed) return;
    if (role !== "leader" || clock.now() >= untilMs) {
      throw new Error(`Cannot confirm a setting as fewer than ${needed} members have it`);
    }
    await pause(clock, delayMs);
  }
}
