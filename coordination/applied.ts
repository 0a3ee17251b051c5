/**
 * Waits until other members have applied a commit.
 *
 * @module
 */
import { setMaxListeners } from "node:events";
import { pause } from "../kit/scheduling/clock_waits.ts";
import { jsonMethod, type Method } from "../transport/rpc/method.ts";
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
  const { state: { members, version }, local, rpc, clock } = context;
  setMaxListeners(0, signal);
  await Promise.all(members.map(async ({ id, addr, session }) => {
    if (session === undefined || id === local.member) return;
    while (context.state.partitions.some(({ leader }) => leader?.session === session.number)) {
      if (await rpc.request(addr, APPLIED, version).then(() => true, () => false)) return;
      await pause(clock, RETRY_MS, signal);
    }
  }));
}
