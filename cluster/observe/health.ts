/**
 * How a cluster is.
 *
 * @module
 */
import { listed } from "../../kit/pure/words.ts";
import {
  hasHandedOff,
  type MemberId,
  memberOf,
  type State,
} from "../../coordination/core/state.ts";

/** How the cluster is, as this member sees it. Plain data, for a probe or a status page. Frozen. */
export interface ClusterHealth {
  /** `degraded`: a member is down, or copies are missing. `critical`: keys without a leader, or no majority. */
  readonly status: "healthy" | "degraded" | "critical";
  /** Whether this member can take requests, and the next one of a rolling restart may end. */
  readonly ready: boolean;
  /** Why it is not healthy or not ready, and what helps. One line each. */
  readonly reasons: readonly string[];
}

/** What the health is made from. */
export interface HealthInput {
  readonly state: State;
  /** The own life. */
  readonly member: MemberId;
  /** Whether a majority is heard, and the state is that of now. */
  readonly works: boolean;
  /** What the member waits for. */
  readonly waiting: readonly string[];
  /** What is wrong while it does not work, if not a missing majority. */
  readonly unheard?: string | undefined;
  /** Whether nothing can be changed, though sessions go on. */
  readonly stalled?: boolean | undefined;
}

/** The health of a cluster in one state. */
export function healthOf(
  { state, member, works, waiting, unheard, stalled }: HealthInput,
): ClusterHealth {
  const { members, partitions } = state;
  const down = members.filter((one) =>
    one.session === undefined && one.isNew === undefined && !hasHandedOff(state, one)
  );
  const live =
    members.filter(({ session, weight, leaving }) =>
      session !== undefined && weight > 0 && leaving !== "for-good"
    ).length;
  const wanted = Math.min(live, Math.max(1, ...members.map(({ replicas }) => replicas)));
  const own = memberOf(state, member);
  let [free, few, filling] = [0, 0, 0];
  // One plain loop: this runs for every commit, and methods of frozen arrays are slow.
  for (let id = 0; id < partitions.length; id++) {
    const { leader, synced, behind } = partitions[id]!;
    if (leader === undefined) free++;
    if (synced.length < wanted) few++;
    if (behind.length > 0 && behind.some((replica) => replica.member === member)) filling++;
  }
  const count = (number: number) => `${number} partition${number === 1 ? "" : "s"}`;
  const critical = [
    ...works ? [] : [unheard ?? "hears no majority of the members"],
    ...free === 0 ? [] : [`${count(free)} without a leader`],
  ];
  const degraded = [
    ...members.filter(({ disk }) => disk === "fails")
      .map(({ name }) => `the disk of ${name} takes no writes: make room on it, or replace it`),
    ...down.length === 0 ? [] : [`silent: ${listed(down.map(({ name }) => name), ", ")}`],
    ...few === 0 ? [] : [`${count(few)} with fewer than ${wanted} copies`],
  ];
  // Who serves already stays ready while it gets more: after a death all members do at once.
  const isEmpty = own?.awaitsShare === true ||
    (filling > 0 && !partitions.some(({ synced }) => synced.some((one) => one.member === member)));
  const notReady = [
    ...!isEmpty
      ? []
      : [filling === 0 ? "waits for its share of the data" : `gets the data of ${count(filling)}`],
    ...own?.leaving === undefined ? [] : ["is about to end"],
  ];
  return Object.freeze({
    status: critical.length > 0
      ? "critical"
      : degraded.length > 0 || stalled
      ? "degraded"
      : "healthy",
    ready: works && own?.session !== undefined && notReady.length === 0,
    reasons: Object.freeze([...critical, ...waiting, ...degraded, ...notReady]),
  });
}
