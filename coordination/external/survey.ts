/**
 * Queries between members for facts that the service cannot provide.
 *
 * @module
 */
import type { Prng } from "../../kit/pure/prng.ts";
import type { State } from "../core/state.ts";
import { compareHistory, type Document, type Position, rootOf } from "./core/history.ts";
import { isState } from "./document.ts";

/**
 * `position`: the peer's latest version. `state`: that state. `misses`: whether the peer also
 * cannot reach this controller.
 */
export type SurveyRequest =
  | { readonly type: "position" | "state" }
  | { readonly type: "misses"; readonly holder: string };

/** Resolves with `undefined` when there is no answer. */
export type Ask = (addr: string, request: SurveyRequest) => Promise<unknown>;

/** How many peers are polled about the controller, whatever the cluster size. */
const SAMPLE = 8;

/**
 * The newest state that a reachable member has and the service has lost.
 *
 * @throws {Error} When a member has it and does not send it.
 */
export async function newestLost(
  { known, stored, addrs }: {
    readonly known: State;
    readonly stored: Document | undefined;
    readonly addrs: readonly string[];
  },
  ask: Ask,
): Promise<State | undefined> {
  const isLost = (one: Position) =>
    rootOf(String(one.cluster)) === rootOf(known.cluster) &&
    compareHistory(one, stored) !== "follows";
  const own = isLost(known) ? known : undefined;
  const positions = await Promise.all(
    addrs.map(async (addr) => ({ ...await ask(addr, { type: "position" }) as Position, addr })),
  );
  const [newest] = positions.filter(isLost).sort((a, b) => b.version - a.version);
  if (newest === undefined || newest.version <= (own?.version ?? 0)) return own;
  const state = await ask(newest.addr, { type: "state" });
  if (isState(state)) return state;
  throw new Error(`${newest.addr} knows a newer state than the stored one, and did not send it`);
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
