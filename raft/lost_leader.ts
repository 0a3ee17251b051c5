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
import { assertOptions } from "../kit/pure/arguments.ts";

/** Options of {@link forgetLostLeaders}. */
export interface ForgetLostLeadersOptions {
  /** The local Raft node. */
  readonly raft: Pick<RaftNode, "id" | "status" | "forgetLeader" | "campaign">;
  /** The failure detector: a `Node` of `@ck/cluster`. Gossip names must equal Raft node IDs. */
  readonly gossip: Pick<TypedEventTarget<NodeEventMap>, "addEventListener"> & {
    readonly peers: readonly Pick<Peer, "name">[];
  };
  /** Stops watching when aborted. */
  readonly signal?: AbortSignal;
  /**
   * The maximum random delay before campaigning, in milliseconds, since all members detect the
   * failure at about the same time. It doubles on each of up to five attempts.
   *
   * @default {100}
   */
  readonly withinMs?: number;
  /** Monotonic time. @default {systemClock()} */
  readonly clock?: Clock;
  /** Randomizes the delay. @default {cryptoRandom()} */
  readonly random?: Prng;
}

const TRIES = 5;

/**
 * Starts an election as soon as gossip declares the leader dead. This helps with long election
 * timeouts, as between continents. Run it on every member, since voters that still recognize a
 * leader grant no votes. A live leader is replaced only if a majority declares it dead; otherwise
 * its next heartbeat restores it. Has no effect with `leaseReads`.
 *
 * @example Usage
 * ```ts
 * import { Node } from "@ck/cluster/membership";
 * import { forgetLostLeaders, type RaftNode } from "@ck/cluster/raft";
 *
 * const electSooner = (raft: RaftNode, gossip: Node) => forgetLostLeaders({ raft, gossip });
 * ```
 */
export function forgetLostLeaders(options: ForgetLostLeadersOptions): void {
  assertOptions("forget lost leaders", options, [
    "raft",
    "gossip",
    "signal",
    "withinMs",
    "clock",
    "random",
  ]);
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
    // A leader that never appeared in gossip has not failed.
    if (leader === undefined || !before.has(leader) || known.has(leader)) return;
    raft.forgetLeader();
    cancel();
    campaignWithin(withinMs, TRIES);
  }, signal && { signal });
  signal?.addEventListener("abort", () => cancel(), { once: true });
}
