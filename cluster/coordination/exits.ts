/**
 * Announced exits: a process that is ending tells its peers, so that they need not wait for its lease.
 *
 * @module
 */
import { jsonMethod } from "../../transport/rpc/method.ts";
import { memberWithSession } from "./core/state.ts";
import type { MemberContext } from "./member_context.ts";
import type { Strategy } from "./strategy.ts";

/** On the lane that probes keep open to every peer. */
const EXITED = jsonMethod<{ readonly cluster: string; readonly session: number }, null>(
  "exited",
  "control",
);

interface Context extends Pick<MemberContext, "monitor" | "rpc" | "state"> {
  readonly strategy: Strategy;
  readonly watchers: { changed(): void };
}

/** Passes the announcements of peers on to the controller. */
export function serveExits(context: Context): void {
  context.rpc.serve(EXITED, ({ cluster, session }) => {
    const { state, strategy } = context;
    const member = cluster === state.cluster ? memberWithSession(state, session) : undefined;
    if (cluster === state.cluster) context.monitor.exits.add(session);
    if (member !== undefined) strategy.peerExited?.(member.id, session);
  });
}

/** Drops the member's lease, aborts the work under it, and then tells the peers, all synchronously. */
export function announceExit(context: Context): void {
  if (!canAnnounce(context)) return;
  context.monitor.exits.add(context.strategy.session);
  context.strategy.forfeit!();
  context.watchers.changed();
  notifyPeers(context);
}

/** Tells the peers that the member's session has ended. Its lease must be dropped, and its work aborted. */
export function announceFailure(context: Context): void {
  if (canAnnounce(context)) notifyPeers(context);
}

function canAnnounce({ strategy: { forfeit, session } }: Context): boolean {
  return forfeit !== undefined && session !== 0;
}

function notifyPeers({ rpc, state, strategy: { session, member } }: Context): void {
  for (const { id, addr } of state.members) {
    if (id !== member) rpc.notifyNow(addr, EXITED, { cluster: state.cluster, session });
  }
}
