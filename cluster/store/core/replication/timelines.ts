/**
 * The history of a partition, as a list of timelines. A cluster whose disks were restored issues the
 * same epochs and positions again, so marks identify changes only within one timeline.
 *
 * ```text
 * ──── A ────┬──── A ────▶  an intact disk: its writes after the fork are on no other
 *            └──── B ────▶  the restored disks, whose first leader has begun B
 * ```
 *
 * A timeline begins with a change without writes, so it is replicated, committed and truncated like
 * any other. All changes before a partition's first timeline are on the root. Earlier releases have
 * recorded no forks there, so two logs share the root only as far as they share one of its epochs.
 *
 * @module
 */
import { count, listOf, optional, record, type Shape, text } from "../../../../kit/pure/shapes.ts";
import { keyHash } from "../../table/hash.ts";
import { type Change, compareMarks, type Mark } from "../change.ts";
import { MAX_EPOCH_ENDS } from "../replica/change_log.ts";

/** A part of a partition's history. Field names are part of the file format. */
export interface Timeline {
  readonly id: string;
  /** The id of the timeline that it forks from. */
  readonly parent: string;
  /** The last change of the parent that it has. */
  readonly fork: Mark;
  /** The {@link TimelineSource.forkVersion} with which it began. */
  readonly version: number;
  /** If the parent is the root: where the epochs before that of the fork end, as far as the leader knew. */
  readonly earlier?: readonly Mark[];
}

/** What a replica knows of its own history. */
export interface OwnHistory {
  readonly timelines: readonly Timeline[];
  readonly log: { readonly epochEnds: readonly Mark[] };
}

/** The history of a leader's log. */
export interface LeaderHistory {
  readonly epoch: number;
  /** Oldest first. */
  readonly timelines: readonly Timeline[];
}

/** What a leader needs to begin a timeline. */
export interface TimelineSource {
  /** The random id of the leader's process. */
  readonly processId: string;
  /** The version of the partition's latest recovery or loss, or 0. */
  readonly forkVersion: number;
}

/** Where the history of a replica parts from that of a leader. */
export interface Fork {
  /** The position at which the replica leaves the last timeline that both have, or `Infinity`. */
  readonly ownIndex: number;
  /** The leader's last change on that timeline. While it is current, the position is `Infinity`. */
  readonly leaderEnd: Mark;
}

/** A replica that has missed more timelines than these cannot be compared. */
export const MAX_TIMELINES = 64;

const ROOT = "";
const UNRELATED: Fork = { ownIndex: 0, leaderEnd: { position: 0, epoch: 0 } };
/** Starts the `result` of a timeline's first change. That change has no request, so no caller gets it. */
const TIMELINE_TAG = "\0timeline";

const markShape = /* @__PURE__ */ record({ position: count, epoch: count });
const timelineShape = /* @__PURE__ */ record({
  id: text,
  parent: text,
  fork: markShape,
  version: count,
  earlier: /* @__PURE__ */ optional(/* @__PURE__ */ listOf(markShape, MAX_EPOCH_ENDS)),
});

/** Validates a list that a peer has sent. */
export const timelinesShape: Shape = /* @__PURE__ */ listOf(timelineShape, MAX_TIMELINES);

/** The timeline that a leader begins at the end of its log. Each lease of an epoch computes the same one. */
export function nextTimeline(
  { timelines, log: { epochEnds } }: OwnHistory,
  epoch: number,
  { processId, forkVersion }: TimelineSource,
): Timeline {
  const fork = epochEnds.at(-1)!, earlier = timelines.length > 0 ? [] : epochEnds.slice(0, -1);
  const hash = keyHash(processId), name = `${epoch} ${fork.position}`;
  const id = [name, `${name} `].map((key) => hash(key, 0).toString(36).padStart(7, "0")).join("");
  const parent = timelines.at(-1)?.id ?? ROOT;
  return { id, parent, fork, version: forkVersion, ...(earlier.length > 0 && { earlier }) };
}

/** The `result` of the change that begins a timeline. */
export function encodeTimeline(timeline: Timeline): string {
  return TIMELINE_TAG + JSON.stringify(timeline);
}

/** The timeline that a change begins, if any. */
export function timelineOf({ position, request, result }: Change): Timeline | undefined {
  if (request !== undefined || !result?.startsWith(TIMELINE_TAG)) return undefined;
  try {
    const timeline = JSON.parse(result.slice(TIMELINE_TAG.length));
    return timelineShape(timeline) && timeline.fork.position === position - 1
      ? timeline
      : undefined;
  } catch {
    return undefined;
  }
}

/** Adds a timeline, and forgets the oldest beyond {@link MAX_TIMELINES}. */
export function withTimeline(
  timelines: readonly Timeline[],
  timeline: Timeline,
): readonly Timeline[] {
  return [...timelines, timeline].slice(-MAX_TIMELINES);
}

/** The timelines of a log that ends at a position. */
export function timelinesUpTo(
  timelines: readonly Timeline[],
  position: number,
): readonly Timeline[] {
  return timelines.filter(({ fork }) => fork.position < position);
}

/** Compares the history of a replica with a leader's. One without timelines is taken to have all of the root. */
export function findFork(own: OwnHistory, { epoch, timelines }: LeaderHistory): Fork {
  const leaderEnds = new Map(timelines.map(({ parent, fork }) => [parent, fork]));
  leaderEnds.set(timelines.at(-1)?.id ?? ROOT, { position: Infinity, epoch });
  const current = leaderEnds.get(own.timelines.at(-1)?.id ?? ROOT);
  const isOnRoot = own.timelines.length === 0;
  if (isOnRoot && timelines.length > 0) return forkOfRoot(own.log.epochEnds, rootEnds(timelines));
  if (current !== undefined) return { ownIndex: Infinity, leaderEnd: current };
  const left = own.timelines.findLast(({ parent }) => leaderEnds.has(parent));
  if (left === undefined) return UNRELATED;
  const leaderEnd = leaderEnds.get(left.parent)!;
  if (left.parent !== ROOT) return { ownIndex: left.fork.position, leaderEnd };
  return forkOfRoot(
    rootEnds(own.timelines),
    timelines.length > 0 ? rootEnds(timelines) : [leaderEnd],
  );
}

function rootEnds([first]: readonly Timeline[]): readonly Mark[] {
  return first?.parent === ROOT ? [...first.earlier ?? [], first.fork] : [];
}

/** One leader has written an epoch, so two logs that have some of it agree until the shorter part ends. */
function forkOfRoot(ownEnds: readonly Mark[], leaderEnds: readonly Mark[]): Fork {
  for (const { position, epoch } of ownEnds.toReversed()) {
    const leaderEnd = leaderEnds.find((end) => end.epoch === epoch);
    if (leaderEnd !== undefined) return { ownIndex: position, leaderEnd };
  }
  return UNRELATED;
}

/** The last position up to which equal marks in both logs are the same change. */
export function sharedIndexOf({ ownIndex, leaderEnd }: Fork): number {
  return Math.min(ownIndex, leaderEnd.position);
}

/** Whether the leader's history has a change that the replica has committed. */
export function hasCommit(fork: Fork, { position, epoch }: Mark): boolean {
  return position <= sharedIndexOf(fork) && epoch <= fork.leaderEnd.epoch;
}

/**
 * Whether the leader's history has a change that the replica has not seen committed, or proves that
 * nobody acknowledged it: a later leader on the same timeline had every acknowledged write.
 */
export function settlesChange({ ownIndex, leaderEnd }: Fork, change: Mark): boolean {
  return change.position <= ownIndex && compareMarks(change, leaderEnd) <= 0;
}
