/**
 * Health reasons for members that are live but do not work properly.
 *
 * @module
 */
import {
  isLinkBroken,
  memberOf,
  type MemberRecord,
  type State,
} from "../../coordination/core/state.ts";
import type { PeerMonitor } from "../../coordination/peer_monitor.ts";
import { listed } from "../../../kit/pure/words.ts";

type Peers = Pick<PeerMonitor, "reportOf" | "lastingUnreachable">;

const MAX_REASONS = 16;

/** Names quarantines, broken links, the services' problems, and the problems that members report. */
export function peerProblems(
  state: State,
  own: MemberRecord | undefined,
  peers: Peers,
  ofServices: readonly string[],
): readonly string[] {
  const live = state.members.filter(({ session }) => session !== undefined);
  const unreachable = peers.lastingUnreachable.flatMap((id) => memberOf(state, id) ?? [])
    .filter((peer) => peer.session !== undefined && !isLinkBroken(own, peer));
  const reasons = [
    ...state.members.flatMap((member) => describeQuarantine(member) ?? []),
    ...own === undefined || unreachable.length === 0 ? [] : [
      `${own.name} cannot reach ${namesOf(unreachable)}: check the network between them`,
    ],
    ...ofServices,
    ...live.flatMap(({ id }) => peers.reportOf(id)?.problems ?? []),
  ];
  const more = reasons.length - MAX_REASONS;
  return more > 0 ? [...reasons.slice(0, MAX_REASONS), `and ${more} more problems`] : reasons;
}

/** The cause and remedy of a member's quarantine, if it has one. */
export function describeQuarantine({ name, quarantine }: MemberRecord): string | undefined {
  if (quarantine === undefined) return undefined;
  if (quarantine.cause === "link") {
    const peers = listed(quarantine.peers, ", ");
    return `${name} is quarantined, as its link to ${peers} is broken: check the network between them`;
  }
  const seconds = Math.ceil(quarantine.forMs / 1_000);
  return `${name} is quarantined until it has stayed up for ${seconds} s, as it crashed or stalled ${quarantine.failures} times in a row: see its log`;
}

function namesOf(members: readonly MemberRecord[]): string {
  return listed(members.map(({ name }) => name), ", ");
}
