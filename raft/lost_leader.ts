/**
 * Lets a failure detector shorten elections.
 *
 * @module
 */
import { type Clock, systemClock } from "../kit/clock.ts";
import { cryptoRandom } from "../kit/random.ts";
import type { NodeEventMap } from "../membership/view/events.ts";
import type { TypedEventTarget } from "../kit/typed_event_target.ts";
import type { Peer } from "../shard/peer.ts";
import type { Prng } from "./core/options.ts";
import type { RaftNode } from "./node/raft_node.ts";

/** Options of {@link forgetLostLeaders}. */
export interface ForgetLostLeadersOptions {
  /** The member of the group. */
  readonly raft: Pick<RaftNode, "id" | "status" | "forgetLeader" | "campaign">;
  /** Who sees which members live: a `Node` of `@ck/cluster`. The leader has to gossip under its id in the group. */
  readonly gossip: Pick<TypedEventTarget<NodeEventMap>, "addEventListener"> & {
    readonly peers: readonly Pick<Peer, "name">[];
  };
  /** Ends it. */
  readonly signal?: AbortSignal;
  /**
   * Milliseconds within which a member campaigns once it was told, at an instant that is drawn: the others learn of it at about the same
   * time. It tries again, each time after up to twice as long, five times in all.
   *
   * @default {100}
   */
  readonly withinMs?: number;
  /** Monotonic time. @default {systemClock()} */
  readonly clock?: Clock;
  /** Draws the instants. @default {cryptoRandom()} */
  readonly random?: Prng;
}

const TRIES = 5;

/**
 * Elects another leader as soon as gossip gives the old one up, where that is sooner than the election timeout: with timeouts of many
 * seconds, as between continents. Every member should do this, as those that still hear of a leader vote for nobody. A leader that lives is
 * replaced only where a majority gave it up; else it is known again with its next heartbeat. With `leaseReads` it changes nothing.
 *
 * @example Usage
 * ```ts
 * import { Node } from "@ck/cluster";
 * import { forgetLostLeaders, type RaftNode } from "@ck/cluster/raft";
 *
 * const electSooner = (raft: RaftNode, gossip: Node) => forgetLostLeaders({ raft, gossip });
 * ```
 */
export function forgetLostLeaders(options: ForgetLostLeadersOptions): void {
  const { raft, gossip, signal, withinMs = 100 } = options;
  const { clock = systemClock(), random = cryptoRandom() } = options;
  const namesOf = (peers: readonly Pick<Peer, "name">[]) => new Set(peers.map(({ name }) => name));
  let known = namesOf(gossip.peers);
  let cancel = () => {};

  const campaignWithin = (ms: number, tries: number): void => {
    cancel = clock.setTimer(random() * ms, () => {
      const { role, leader } = raft.status;
      if (leader !== undefined || (role !== "follower" && role !== "preCandidate")) return;
      raft.campaign();
      if (tries > 1) campaignWithin(2 * ms, tries - 1);
    });
  };

  gossip.addEventListener("peers", ({ detail }) => {
    const before = known;
    known = namesOf(detail);
    const leader = raft.status.leader?.id;
    // Who never gossiped is not lost.
    if (leader === undefined || !before.has(leader) || known.has(leader)) return;
    raft.forgetLeader();
    cancel();
    campaignWithin(withinMs, TRIES);
  }, signal && { signal });
  signal?.addEventListener("abort", () => cancel(), { once: true });
}
