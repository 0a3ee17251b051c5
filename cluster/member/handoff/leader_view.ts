/**
 * Delays the copy of an application's data until the leader's application sees the new replica as
 * `adding`. A write between the copy and that moment would reach the replica in neither way.
 *
 * @module
 */
import { abortable } from "@std/async";
import { askLeaders } from "../../coordination/applied.ts";
import { backendOf } from "../../coordination/coordination.ts";
import type { MemberContext } from "../../coordination/member_context.ts";
import { jsonMethod, type Method } from "../../../transport/rpc/method.ts";

/** Responds once a member's application sees a version of the state, also on another thread. */
const SEEN: Method<number, null> = jsonMethod("handoff.seen", "control");

/** Responds to the members that wait in {@link seenByLeader}. */
export function serveSeen(context: MemberContext): void {
  context.rpc.respond(SEEN, async (version) => {
    await context.until((state) => state.version >= version, "see a new replica");
    await context.application?.caughtUp();
    // That wait also ends after `maxBlockMs`, when the application's lease may still be valid.
    if (context.application?.fault !== undefined) throw new Error(context.application.fault);
    return null;
  });
}

/**
 * Resolves once no application leads a partition with an older state than this member has now.
 *
 * @throws The reason of `signal`.
 */
export async function seenByLeader(
  context: MemberContext,
  partition: number,
  signal: AbortSignal,
): Promise<void> {
  // With `gossip()`, each member numbers its own states.
  if (backendOf(context.coordination)!.hasConsensus === false) return;
  const partitions = () => [context.state.partitions[partition]!];
  await abortable(askLeaders(context, { method: SEEN, partitions, signal }), signal);
}
