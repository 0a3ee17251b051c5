/**
 * Waits until other members have applied a commit.
 *
 * @module
 */
import { setMaxListeners } from "node:events";
import { pause } from "../../kit/scheduling/clock_waits.ts";
import { jsonMethod, type Method } from "../../transport/rpc/method.ts";
import type { PartitionRecord } from "./core/state.ts";
import type { MemberContext } from "./member_context.ts";

const RETRY_MS = 100;

/** Responds once a member has applied a version of the state. Every member serves it, for restores. */
export const APPLIED: Method<number, null> = jsonMethod("backup.applied", "control");

/**
 * Resolves once no partition is led with an older state than this member has now. A later leader
 * learns of its leadership from a newer state, so only the current ones are asked.
 *
 * @throws The reason of `signal`.
 */
export async function appliedByLeaders(context: MemberContext, signal: AbortSignal): Promise<void> {
  await askLeaders(context, {
    method: APPLIED,
    partitions: () => context.state.partitions,
    signal,
  });
}

/** Options of {@link askLeaders}. */
export interface AskLeadersOptions {
  /** Takes a version of the state. */
  readonly method: Method<number, null>;
  /** Returns the current records of the partitions whose leaders are asked. */
  readonly partitions: () => readonly PartitionRecord[];
  readonly signal: AbortSignal;
}

/**
 * Sends this member's version of the state to the other leaders of some partitions, until each has
 * responded or leads none of them.
 *
 * @throws The reason of `signal`.
 */
export async function askLeaders(
  { state: { members, version }, local, rpc, clock }: MemberContext,
  { method, partitions, signal }: AskLeadersOptions,
): Promise<void> {
  setMaxListeners(0, signal);
  await Promise.all(members.map(async ({ id, addr, session }) => {
    if (session === undefined || id === local.member) return;
    while (partitions().some(({ leader }) => leader?.session === session.number)) {
      if (await rpc.request(addr, method, version).then(() => true, () => false)) return;
      await pause(clock, RETRY_MS, signal);
    }
  }));
}
