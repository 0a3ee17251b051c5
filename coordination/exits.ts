/**
 * Announced exits: a process that is ending tells its peers, so that they need not wait for its lease.
 *
 * @module
 */
import { jsonMethod } from "../transport/rpc/method.ts";
import { hasFeature } from "./core/features.ts";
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
export function announceExit({ monitor, rpc, state, strategy, watchers }: Context): void {
  const { session, member } = strategy;
  if (strategy.forfeit === undefined || session === 0 || !hasFeature(state, "exitReports")) return;
  monitor.exits.add(session);
  strategy.forfeit();
  watchers.changed();
  for (const { id, addr } of state.members) {
    if (id !== member) rpc.notifyNow(addr, EXITED, { cluster: state.cluster, session });
  }
}
