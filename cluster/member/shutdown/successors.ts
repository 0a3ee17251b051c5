/**
 * Decides whether a member that cannot hand off now should wait for a successor.
 *
 * @module
 */
import type { MemberRecord, State } from "../../coordination/core/state.ts";
import type { Candidate } from "../../coordination/seeds/candidates.ts";
import type { RuntimeContext } from "../runtime_context.ts";
import type { PeerProgress } from "./peer_progress.ts";
import type { Engine } from "../../coordination/engine.ts";

/** The signal that began a shutdown, or `call` for `close()` and `leave()`. */
export type ShutdownCause = "SIGTERM" | "SIGINT" | "call";

/** Deploys send SIGTERM. Ctrl-C and tests must not wait for a seed that was never started. */
const AWAITED: Readonly<Record<ShutdownCause, readonly Candidate["source"][]>> = {
  SIGTERM: ["hello", "discovery", "seed"],
  call: ["hello", "discovery"],
  SIGINT: ["hello"],
};

/** The other members that are live and not leaving. */
export function stayingMembers(
  { state, local }: Pick<Engine, "state" | "local">,
): readonly MemberRecord[] {
  return state.members.filter(({ id, session, leaving }) =>
    id !== local.member && session !== undefined && leaving === undefined
  );
}

export function hasData({ settings, partitions }: State): boolean {
  return settings.length > 0 || partitions.some(({ hasData }) => hasData);
}

/** Counts this member's partitions with data that neither a staying member nor the database has. */
export function lastReplicaCount(context: Pick<Engine, "state" | "local">): number {
  const staying = new Set(stayingMembers(context).map(({ id }) => id));
  const hasOwnData = context.state.members.some(({ hasAppData }) => hasAppData);
  return context.state.partitions.filter(({ hasData, inSync, persistedGeneration }) =>
    hasData && (persistedGeneration === undefined || hasOwnData) &&
    inSync.some(({ member }) => member === context.local.member) &&
    !inSync.some(({ member }) => staying.has(member))
  ).length;
}

/** The addresses of the processes that may yet take this member's last replicas or its vote. */
export function expectedSuccessors(
  context: RuntimeContext,
  peers: PeerProgress,
  cause: ShutdownCause,
): readonly string[] {
  const { state, strategy } = context;
  const hasLastReplicas = lastReplicaCount(context) > 0;
  const hasVote = strategy.votes?.awaitsHandoff === true;
  if (!hasLastReplicas && !hasVote) return [];
  const members = state.members.filter(({ id, addr, leaving, weight }) =>
    id !== strategy.member && leaving === undefined && (weight > 0 || hasVote) &&
    (peers.statusOf(addr) ?? "running") === "running"
  );
  const candidates = (hasData(state) ? strategy.candidates ?? [] : [])
    .filter(({ source }) => AWAITED[cause].includes(source));
  return [...new Set([...members, ...candidates].map(({ addr }) => addr))];
}
