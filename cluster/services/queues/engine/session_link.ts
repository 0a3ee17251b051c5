import { memberOf, memberWithSession, type State } from "../../../coordination/core/state.ts";
import { queueCountersOf } from "../caller/counters.ts";
import { type Ready, WATCH, type Watch } from "../caller/method.ts";
import { declarationOf, sendCommand } from "../caller/send.ts";
import { HAS_CLAIMED } from "./silent_members.ts";
import { WatchBatches } from "../worker/watch_batches.ts";
import type { LeaderLink } from "../worker/worker_host.ts";
import type { StoreContext } from "../../../store/caller/member.ts";

/** Creates the link that all workers of a member share. They claim under the member's session. */
export function sessionLink(context: StoreContext): LeaderLink {
  const { clock, local, monitor, defer, application, fail, tolerate } = context;
  let lastClaimId = 0;
  let firstSession = Infinity;
  let known: { readonly state: State; readonly leaders: readonly number[] } | undefined;
  context.rpc.respond(HAS_CLAIMED, (session) => session >= firstSession);
  return {
    fail,
    countersOf: (queue) => queueCountersOf(context).of(queue),
    sessionLeaseMs: local.leaseMs,
    // A claim that was given up cannot run late: the member's next request makes leaders reject it.
    lateClaimMs: 0,
    get canClaim() {
      const { partitions, restore } = context.state;
      return partitions.length > 0 && restore === undefined && local.holdsLease &&
        !application?.blockedMs;
    },
    get leaders() {
      const { state } = context;
      if (known?.state !== state) known = { state, leaders: leadersOf(state) };
      return known.leaders;
    },
    nextClaim() {
      const { state, local: { session, member } } = context;
      const addr = memberOf(state, member)?.addr;
      firstSession = Math.min(firstSession, session);
      return { session, id: ++lastClaimId, addr };
    },
    canReportInClaim: (queue) => declarationOf(context, queue)?.isInForce !== false,
    coverOf(session) {
      if (local.session === session && local.holdsLease) {
        return Math.max(0, local.leaseExpiresMs - clock.now());
      }
      return monitor.exits.has(session) ? "exited" : 0;
    },
    watch: new WatchBatches((request) => sendWatch(context, request), defer, tolerate).watch,
    send: (partition, command) => sendCommand(context, partition, command),
  };
}

/** See {@link LeaderLink.leaders}. */
export function leadersOf({ partitions }: State): readonly number[] {
  return [...new Set(partitions.flatMap(({ leader }) => leader?.session ?? []))];
}

/** Sends a watch to the member whose session it names. */
export async function sendWatch(
  { state, rpc }: StoreContext,
  request: Watch,
): Promise<Ready | null> {
  const leader = memberWithSession(state, request.session);
  return leader ? await rpc.request(leader.addr, WATCH, request).catch(() => null) : null;
}
