/**
 * `list` and `clear`. They send one survey to each leading member, and then requests to only those
 * partitions that the surveys have left. A `list` first tries this member's own replicas.
 *
 * @module
 */
import { abortable } from "@std/async";
import type { Returned } from "../../coordination/engine.ts";
import { ClusterError } from "../../coordination/errors.ts";
import {
  type Done,
  FOR_CLEAR,
  operation,
  type Page,
  type ScanPosition,
  type Survey,
} from "../core/operation.ts";
import { PAGE_BYTES } from "../core/leader/evaluate.ts";
import { encodePartitions } from "../core/prefixes/survey.ts";
import { END_CURSOR } from "../table/table.ts";
import { type LeaderGroup, leaderGroupsOf } from "./leader_groups.ts";
import type { RequestContext } from "./member.ts";
import { CONCURRENT_PARTITIONS, nextTurn } from "./scans.ts";

type Signal = AbortSignal | undefined;
/** For each partition, the ends of the calls that must come first. */
type EarlierCalls = ReadonlyMap<number, readonly Promise<void>[]>;

/** The characters that the pages of one step of a listing should have in all. */
const STEP_LENGTH = CONCURRENT_PARTITIONS * PAGE_BYTES;
/** The size of the entries is unknown before the first step. */
const FIRST_STEP_PAGES = 4;

/** A position, of which a listing's first also has the expected length of the next pages. */
type ListPosition = ScanPosition & { readonly pageLength?: number };

/** Some entries with a prefix, and the positions from which the rest can be listed. */
export interface Listing {
  readonly entries: Survey["entries"];
  readonly remaining: readonly ListPosition[];
}

function allEnded(ends: readonly Promise<void>[] = [], signal: Signal): Promise<unknown> {
  return signal ? abortable(Promise.all(ends), signal) : Promise.all(ends);
}

/** A survey is routed and retried as a read of its first partition. */
async function sendSurvey(
  { requests }: RequestContext,
  { partitions, canSurvey }: LeaderGroup,
  prefix: string,
  argument: number,
  signal: Signal,
): Promise<Listing> {
  if (!canSurvey || partitions.length === 0) {
    return { entries: [], remaining: partitions.map((partition) => ({ partition, cursor: 0 })) };
  }
  const survey = operation("survey", prefix, encodePartitions(partitions), argument);
  return await requests.run(partitions[0]!, survey, { signal }, (result) => result as Survey);
}

async function joined(
  context: RequestContext,
  parts: readonly Promise<Listing>[],
): Promise<Listing> {
  const turn = nextTurn(context);
  const entries: Listing["entries"][number][] = [], remaining: ScanPosition[] = [];
  for (const part of await Promise.all(parts)) {
    for (const entry of part.entries) entries.push(entry);
    for (const position of part.remaining) remaining.push(position);
  }
  await turn;
  return { entries, remaining };
}

/** Lists the first entries with a prefix, after this member's earlier writes. Local replicas respond at once. */
export function startListing(
  context: RequestContext,
  prefix: string,
  signal: Signal,
): Returned<Listing> {
  const { order, unreplicated } = context.requests;
  const earlier = order.pending(prefix, "writes");
  return earlier.size > 0 || unreplicated.mayHavePrefix(prefix)
    ? awaitWrites(context, prefix, earlier, signal).then(() => surveyAll(context, prefix, signal))
    : surveyAll(context, prefix, signal);
}

async function awaitWrites(
  context: RequestContext,
  prefix: string,
  earlier: EarlierCalls,
  signal: Signal,
): Promise<void> {
  const { requests } = context;
  await allEnded([...earlier.values()].flat(), signal);
  const partitions = [...context.state.partitions.keys()]
    .filter((partition) => requests.unreplicated.hasPrefix(partition, prefix));
  await Promise.all(partitions.map((partition) => requests.barrier(partition, signal)));
}

function surveyAll(context: RequestContext, prefix: string, signal: Signal): Returned<Listing> {
  const groups = leaderGroupsOf(context.state);
  signal?.throwIfAborted();
  const nowMs = context.clock.now();
  const local = context.data.localReads?.list(prefix, nowMs);
  // Each partition that it leaves costs a request.
  if (local !== undefined && local.remaining.length <= groups.length) {
    return context.requests.pacer.admit(nowMs)?.then(() => local) ?? local;
  }
  return joined(context, groups.map((group) => sendSurvey(context, group, prefix, 0, signal)));
}

/**
 * Lists one more page of some of the partitions that a listing has left. A page can exceed
 * `PAGE_BYTES` by whole entries, so fewer are fetched at once while they are large.
 */
export async function continueListing(
  context: RequestContext,
  prefix: string,
  positions: readonly ListPosition[],
  signal: Signal,
): Promise<Listing> {
  const expected = positions[0]?.pageLength;
  const count = expected === undefined
    ? FIRST_STEP_PAGES
    : Math.ceil(STEP_LENGTH / Math.max(expected, PAGE_BYTES));
  // The estimate falls slowly, since large entries leave many partitions empty.
  let pageLength = (expected ?? 0) * 0.75;
  const pages = positions.slice(0, count).map(
    async ({ partition, cursor: from }) => {
      const scan = operation("scan", prefix, null, from);
      const { entries, cursor } = await context.requests.run(
        partition,
        scan,
        { signal },
        (page) => page as Page,
      );
      const length = entries.reduce((sum, [, text]) => sum + text.length, 0);
      pageLength = Math.max(pageLength, length);
      return { entries, remaining: cursor < END_CURSOR ? [{ partition, cursor }] : [] };
    },
  );
  const { entries, remaining } = await joined(context, pages);
  const [next, ...later] = [...positions.slice(count), ...remaining];
  return { entries, remaining: next === undefined ? [] : [{ ...next, pageLength }, ...later] };
}

/** Yields the entries of a whole listing. No request is in flight while the consumer has some. */
export async function* listEntries(
  context: RequestContext,
  prefix: string,
  signal: Signal,
): AsyncGenerator<Listing["entries"]> {
  let listing = await startListing(context, prefix, signal);
  yield listing.entries;
  while (listing.remaining.length > 0) {
    listing = await continueListing(context, prefix, listing.remaining, signal);
    yield listing.entries;
  }
}

/** The partitions of a group that need a `clear`. The others count as cleared. */
async function partitionsToClear(
  context: RequestContext,
  group: LeaderGroup,
  prefix: string,
  earlier: EarlierCalls,
  signal: Signal,
): Promise<number[]> {
  const { requests } = context;
  let ready = earlier.size === 0
    ? group.partitions
    : group.partitions.filter((partition) => !earlier.has(partition));
  // A stalled partition must not hold back the others. But all of them wait behind another `clear`.
  if (ready.length === 0 && group.canSurvey) {
    ready = group.partitions;
    await allEnded(ready.flatMap((partition) => earlier.get(partition)!), signal);
  }
  const partitions = ready.filter((partition) => !requests.hasStrayWrites(partition));
  const { remaining } = await sendSurvey(
    context,
    { partitions, canSurvey: group.canSurvey },
    prefix,
    FOR_CLEAR,
    signal,
  );
  const left = remaining.map(({ partition }) => partition);
  for (const partition of without(partitions, left)) {
    requests.ownWrites.addEmptyClear(partition, prefix);
  }
  if (partitions.length === group.partitions.length) return left;
  return [...left, ...without(group.partitions, partitions)].sort((a, b) => a - b);
}

/** Removes some of a list's partitions, which are in the same order. */
function without(all: readonly number[], some: readonly number[]): readonly number[] {
  let at = 0;
  return some.length === 0 ? all : all.filter((partition) => {
    const isRemoved = at < some.length && partition === some[at];
    if (isRemoved) at++;
    return !isRemoved;
  });
}

/**
 * Deletes the entries with a prefix, and returns how many. In each partition it follows this
 * member's earlier calls and precedes its later ones.
 */
export async function clearEntries(
  context: RequestContext,
  prefix: string,
  signal: Signal,
): Promise<number> {
  const { requests, state } = context;
  const earlier = requests.order.pending(prefix, "all");
  const release = requests.order.hold(prefix, state.partitions.length);
  const errors: unknown[] = [];
  const fail = (error: unknown) => void errors.push(error);
  let total = 0;
  const clearPartition = async (partition: number) => {
    if (earlier.has(partition)) await allEnded(earlier.get(partition), signal);
    for (let cursor = 0; cursor < END_CURSOR;) {
      if (cursor > 0) await nextTurn(context);
      const clear = operation("clear", prefix, null, cursor);
      const { result } = await requests.run(partition, clear, { signal }, (done) => done as Done);
      const [count, next] = JSON.parse(result!) as [number, number];
      total += count;
      cursor = next;
    }
  };
  const clearGroup = async (group: LeaderGroup) => {
    const remaining =
      await partitionsToClear(context, group, prefix, earlier, signal).catch(fail) ?? [];
    without(group.partitions, remaining).forEach(release);
    if (remaining.length === 0) return;
    const work = async () => {
      for (let partition; (partition = remaining.shift()) !== undefined; release(partition)) {
        if (errors.length === 0) await clearPartition(partition).catch(fail);
        if (remaining.length > 0) await nextTurn(context);
      }
    };
    const share = Math.ceil(
      CONCURRENT_PARTITIONS * group.partitions.length / state.partitions.length,
    );
    await Promise.all(remaining.slice(0, share).map(work));
  };
  await Promise.all([...leaderGroupsOf(state).map(clearGroup), nextTurn(context)]);
  if (errors.length === 0) return total;
  const [error] = errors;
  // Other partitions may have been cleared.
  throw error instanceof ClusterError
    ? new ClusterError(error.reason, error.message, { outcome: "unknown" })
    : error;
}
