/**
 * Inputs, effects and timing of the bootstrap protocol.
 *
 * @module
 */
import type { ClusterSummary, Hello } from "./hello.ts";
import type { MemberId } from "../state.ts";

/** The seeds of a member at one moment. */
export interface Seeds {
  readonly addrs: readonly string[];
  /** The list may be partial, as with discovery or a DNS name for several members. */
  readonly partial: boolean;
  /** A source failed, so absence from the list proves nothing. */
  readonly incomplete?: boolean;
  /** Why this list does not permit a bootstrap. */
  readonly obstacle?: string | undefined;
}

/** The local member's bootstrap state. */
export interface LocalStatus {
  readonly hello: Omit<Hello, "probers" | "seeds" | "isRequesterMember">;
  /** Addresses of its cluster's members, which need no probes while it has a leader. */
  readonly memberAddrs: ReadonlySet<string>;
  /** All members of its cluster, with their addresses. */
  readonly members?: ClusterSummary["voters"];
  /** Addresses of members that may be down. They are probed too, since one may be restored, or have run `recover()`. */
  readonly downAddrs?: readonly string[];
  /** Whether it probes seeds that are not members. Ten members do so for the whole cluster. */
  readonly probesSeeds: boolean;
  /** Its minimum uptime before a bootstrap, if it is its own only seed. */
  readonly soleSeedMs?: number;
}

/** Inputs of the state machine. */
export type BootstrapInput =
  | { readonly type: "seeds" } & Seeds
  | { readonly type: "own"; readonly own: LocalStatus }
  /** A peer sent a probe. */
  | { readonly type: "hello"; readonly hello: Hello }
  /** A peer sent a probe before the start, which is the first `timeout`. */
  | { readonly type: "earlyHello"; readonly addr: string }
  | {
    readonly type: "answer";
    readonly round: number;
    readonly addr: string;
    readonly hello: Hello;
  }
  /** A probe was refused or timed out. */
  | {
    readonly type: "failed";
    readonly round: number;
    readonly addr: string;
    readonly refused: boolean;
    /** The problem, if something did respond. */
    readonly why?: string;
  }
  /** Peers are waiting for a local change: probe now. */
  | { readonly type: "wake" }
  | { readonly type: "timeout" };

/** Effects of the state machine. */
export type BootstrapEffect =
  | { readonly type: "ask"; readonly round: number; readonly addrs: readonly string[] }
  | { readonly type: "join"; readonly cluster: string; readonly addrs: readonly string[] }
  /** Bootstrap a one-member cluster. `from` is the lost cluster whose state it inherits. */
  | { readonly type: "bootstrap"; readonly from: string | undefined }
  /** A voter had the same name and an equal or higher incarnation: choose one above it. */
  | { readonly type: "outlive"; readonly incarnation: number }
  /** The member was evicted: start a new incarnation. */
  | { readonly type: "out"; readonly cluster: string };

/** What blocks the bootstrap or join. */
export type WaitReason =
  | { readonly type: "silent"; readonly addr: string; readonly why: string | undefined }
  /** The process that answers at `via` advertises `addr`, which does not lead to it. */
  | {
    readonly type: "misaddressed";
    readonly addr: string;
    readonly via: string | undefined;
    readonly isOwn: boolean;
  }
  | { readonly type: "few"; readonly seen: readonly string[]; readonly needed: number }
  | { readonly type: "first"; readonly addr: string }
  | { readonly type: "seeds"; readonly obstacle: string }
  | {
    readonly type: "noMajority";
    readonly cluster: string;
    /** Voters that do not answer; none if a majority does. */
    readonly missing: ClusterSummary["voters"];
    /** Those of them at whose address a process without their state answers. */
    readonly replaced: readonly MemberId[];
    /** The responding member with the newest state. */
    readonly newest: string;
  }
  /** `of`: the member that belongs to it, unless that is this one. */
  | { readonly type: "unknownCluster"; readonly cluster: string; readonly of?: string }
  | { readonly type: "two"; readonly clusters: readonly (readonly [id: string, addr: string])[] };

/** All times in milliseconds. */
export const BOOTSTRAP_TIMES = Object.freeze({
  /** Interval between probe rounds. */
  roundMs: 500,
  /** Minimum uptime before a bootstrap, since peers may be starting at the same time. */
  initialDelayMs: 1_000,
  /** How long the sender of a probe is listed in hellos. */
  proberTtlMs: 5_000,
  /** How long a received probe describes its sender: two rounds plus a margin. */
  probeTtlMs: 1_500,
  /** How long a response is valid, from when the probe was sent. */
  responseTtlMs: 2_000,
  /** The longest delay of a refusal. Windows takes just over 2 s, and twice that for a name with several addresses. */
  maxRefusalDelayMs: 6_000,
  /** An address that discovery has not listed for this long is gone. */
  unlistedMs: 10_000,
});
