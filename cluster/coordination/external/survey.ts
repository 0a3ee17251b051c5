/**
 * Queries between members for facts that the service cannot provide.
 *
 * @module
 */
import type { Prng } from "../../../kit/pure/prng.ts";
import type { MemberId, ProtocolRange, State } from "../core/state.ts";
import { compareHistory, type Document, type Position } from "./core/history.ts";
import { lineageOf } from "../core/bootstrap/hello.ts";
import { isOldPeer } from "../core/migration.ts";
import type { Evidence } from "./core/suspects.ts";
import { isState } from "./document.ts";

/**
 * `position`: the peer's latest version. `state`: that state. `misses`: whether the peer also
 * cannot reach this controller. `beat`: asks the controller for an early heartbeat.
 */
export type SurveyRequest =
  | PositionRequest
  | { readonly type: "state" }
  | { readonly type: "misses" | "beat"; readonly holder: string };

/** Asks a peer for its latest version. */
export interface PositionRequest {
  readonly type: "position";
  /** The established member at this address, which needs no proof. */
  readonly peer?: MemberId | undefined;
  /** Asks any other process for the `proof`. */
  readonly prove?: true;
}

/** The response to a {@link PositionRequest}. */
export interface PositionResponse extends Position {
  /**
   * The id in the controller key as the peer reads it now, or `null` if its read failed. The candidate
   * has just drawn that id, so no copy of the database has it.
   */
  readonly proof?: string | null;
  readonly hasJoined?: boolean;
  /** Releases up to 0.9.0 announce theirs only in their record. */
  readonly protocols?: ProtocolRange | undefined;
}

/** Input of {@link newestLost}. */
export interface LostStateSurvey {
  readonly known: State;
  readonly stored: Document | undefined;
  readonly addrs: readonly string[];
  /** The id with which the candidate has just acquired the controller key. */
  readonly holder: string;
  /** Whether the candidate is a member in `known`, and has not just read it. */
  readonly isMember: boolean;
  /** Called for a stored member that runs on another database. It ends the candidacy by throwing. */
  readonly onOtherDatabase: (addr: string) => Promise<void>;
  /** A controller that promised a heartbeat, which has not arrived in this database. */
  readonly unprovenAddr: string | undefined;
  /** Returns the address of a stored member whose proof must be awaited. */
  readonly suspectIn: (survey: ReadonlyMap<string, Evidence>) => string | undefined;
}

/** Resolves with `undefined` when there is no answer. */
export type Ask = (addr: string, request: SurveyRequest) => Promise<unknown>;

/** How many peers are polled about the controller, whatever the cluster size. */
const SAMPLE = 8;

/**
 * The newest state that a reachable member has and the service has lost. Peers on another database do not count.
 *
 * @throws {Error} When a member has it and does not send it, or cannot prove its database yet.
 */
export async function newestLost(
  { known, stored, addrs, holder, isMember, onOtherDatabase, unprovenAddr, suspectIn }:
    LostStateSurvey,
  ask: Ask,
): Promise<State | undefined> {
  const isRelated = (one: Position): boolean =>
    lineageOf(String(one.cluster)) === lineageOf(known.cluster);
  const isLost = (one: Position): boolean =>
    isRelated(one) && compareHistory(one, stored) !== "follows";
  const own = isLost(known) ? known : undefined;
  const positions = await Promise.all(addrs.map(async (addr) => {
    const peer = isMember ? known.members.find((one) => one.addr === addr)?.id : undefined;
    return {
      ...await ask(addr, { type: "position", peer, prove: true }) as PositionResponse,
      addr,
    };
  }));
  const foreign = positions.filter(({ proof }) => typeof proof === "string" && proof !== holder);
  // A candidate that continued the stored state would route its calls to that address, as to a leader.
  const listed = positions.filter((one) =>
    (own === undefined || (stored?.state.version ?? 0) > own.version) &&
    stored?.state.members.some(({ addr, session }) => session && addr === one.addr) &&
    !(isMember && known.members.some(({ addr }) => addr === one.addr))
  );
  const evidenceOf = (one: typeof positions[number]): Evidence => {
    if (one.cluster === undefined) return one.addr === unprovenAddr ? "unproven" : "silent";
    if (!one.hasJoined || !isRelated(one)) return "cleared";
    if (one.proof === null) return "unproven";
    return foreign.includes(one) ? "otherDatabase" : "cleared";
  };
  const suspect = suspectIn(new Map(listed.map((one) => [one.addr, evidenceOf(one)])));
  const original = listed.find((one) => evidenceOf(one) === "otherDatabase");
  if (original !== undefined) await onOtherDatabase(original.addr);
  if (suspect !== undefined) {
    throw new Error(
      `${suspect} runs this cluster, and has not yet shown that it uses this database`,
    );
  }
  const [newest] = positions
    .filter((one) => isLost(one) && !foreign.includes(one) && !(isMember && one.proof === null))
    .sort((a, b) => b.version - a.version || +(a.proof === null) - +(b.proof === null));
  if (newest === undefined || newest.version <= (own?.version ?? 0)) return own;
  if (newest.proof === null) {
    throw new Error(
      `${newest.addr} knows a newer state than the stored one, and cannot reach its database`,
    );
  }
  const state = await ask(newest.addr, { type: "state" });
  if (isState(state)) return state;
  throw new Error(`${newest.addr} knows a newer state than the stored one, and did not send it`);
}

/** The name of the member at an address, if it has responded and is of an earlier protocol. */
export function oldPeerAt(
  state: State,
  addr: string,
  response: PositionResponse,
): string | undefined {
  if (lineageOf(String(response.cluster)) !== lineageOf(state.cluster)) return undefined;
  return response.protocols === undefined
    ? state.members.find((member) => member.addr === addr && isOldPeer(member))?.name
    : undefined;
}

/**
 * Whether most members cannot reach a controller that still reaches the service. If it stayed, it would
 * evict them all and discard their data.
 *
 * @param addrs All other members, the controller included.
 */
export async function isUnreachableForMajority(
  { holder, addrs, random }: {
    readonly holder: string;
    readonly addrs: readonly string[];
    readonly random: Prng;
  },
  ask: Ask,
): Promise<boolean> {
  const sample = addrs.map((addr) => ({ addr, order: random() }))
    .sort((a, b) => a.order - b.order).slice(0, SAMPLE);
  const responses = await Promise.all(
    sample.map(({ addr }) => ask(addr, { type: "misses", holder })),
  );
  const agreeing = responses.filter((response) => response === true).length;
  return agreeing > 0 && 2 * (agreeing + 1) > sample.length + 1;
}
