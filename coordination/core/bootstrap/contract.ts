/**
 * Inputs, effects and times of founding.
 *
 * @module
 */
import type { ClusterKnowledge, Hello } from "./hello.ts";

/** The seeds of a member at one moment. */
export interface Seeds {
  readonly addrs: readonly string[];
  /** There may be more than these, as with discovery, or a name for many. */
  readonly partial: boolean;
  /** A source failed: whom the list lacks is not gone for that. */
  readonly incomplete?: boolean;
  /** Why no cluster may be founded by this list. */
  readonly obstacle?: string | undefined;
}

/** What a member knows of itself. */
export interface Own {
  readonly hello: Omit<Hello, "askers" | "seeds" | "knowsYou">;
  /** Where the members of its cluster are: nobody else's hello is needed there. Only while it hears a leader. */
  readonly memberAddrs: ReadonlySet<string>;
  /** Whether it calls seeds that are no members: ten members do it for all. */
  readonly calls: boolean;
}

/** What happens to a member that looks for others. */
export type FoundingInput =
  | { readonly type: "seeds" } & Seeds
  | { readonly type: "own"; readonly own: Own }
  /** Somebody asked. */
  | { readonly type: "hello"; readonly hello: Hello }
  | {
    readonly type: "answer";
    readonly round: number;
    readonly addr: string;
    readonly hello: Hello;
  }
  /** Nobody answers at an address: nobody listens there, or it is silent. */
  | {
    readonly type: "failed";
    readonly round: number;
    readonly addr: string;
    readonly refused: boolean;
    /** What is wrong there, if somebody answers. */
    readonly why?: string;
  }
  /** Something changed here that others wait for. */
  | { readonly type: "wake" }
  | { readonly type: "timeout" };

/** What it does. */
export type FoundingEffect =
  | { readonly type: "ask"; readonly round: number; readonly addrs: readonly string[] }
  | { readonly type: "join"; readonly cluster: string; readonly addrs: readonly string[] }
  /** Founds a cluster, alone. `from`: the lost one whose state it goes on with. */
  | { readonly type: "found"; readonly from: string | undefined }
  /** A voter had its name, and by the clocks no earlier life: it takes one above that. */
  | { readonly type: "outlive"; readonly life: number }
  /** It is a member of its own cluster no more: it begins another life. */
  | { readonly type: "out"; readonly cluster: string };

/** Why nothing happens yet. */
export type Waiting =
  | { readonly type: "silent"; readonly addr: string; readonly why: string | undefined }
  | { readonly type: "few"; readonly seen: readonly string[]; readonly needed: number }
  | { readonly type: "first"; readonly addr: string }
  | { readonly type: "seeds"; readonly obstacle: string }
  | {
    readonly type: "noMajority";
    readonly cluster: string;
    /** Voters that do not answer. */
    readonly missing: ClusterKnowledge["voters"];
    /** Who has the newest state of those that do. */
    readonly newest: string;
  }
  /** `of`: the member that belongs to it, unless that is this one. */
  | { readonly type: "unknownCluster"; readonly cluster: string; readonly of?: string }
  | { readonly type: "two"; readonly clusters: readonly (readonly [id: string, addr: string])[] };

/** All times in milliseconds. */
export const FOUNDING_TIMES = Object.freeze({
  /** Between two rounds of questions. */
  roundMs: 500,
  /** Nobody founds before it has run for so long: others may have started at the same time. */
  patienceMs: 1_000,
  /** For so long who asked is named to others. */
  askersMs: 5_000,
  /** For so long a question that came counts as news of who asked: two rounds, and a while. */
  callsMs: 1_500,
  /** For so long an answer counts, from when it was asked for. */
  freshMs: 2_000,
  /** Whom discovery has not listed for so long is gone. */
  unlistedMs: 10_000,
});
