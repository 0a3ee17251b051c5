/**
 * The one message by which members find each other: question and answer alike.
 *
 * @module
 */
import type { MemberId } from "../state.ts";

/** How new a state is: when its cluster was founded, then Raft's term and index. */
export type Position = readonly [base: number, term: number, index: number];

/** What somebody knows of the cluster that it belongs to. */
export interface ClusterKnowledge {
  /** The cluster's id: `7f3a.1`. Founded anew from what is left of it: `7f3a.2-91c0`. */
  readonly id: string;
  /** Who votes, and where they were reached last. */
  readonly voters: readonly (readonly [member: MemberId, addr: string])[];
  /** During a change of votes: those of before, whose majority is needed as well. */
  readonly outgoing?: ClusterKnowledge["voters"];
  readonly position: Position;
  /** Whether a leader is heard. */
  readonly works: boolean;
}

/** What a member says to others that may belong with it. */
export interface Hello {
  readonly name: string;
  readonly life: number;
  /** Drawn by each process: by it a process knows itself. */
  readonly start: string;
  readonly addr: string;
  readonly clusterName: string;
  /** Whom it asks by itself. */
  readonly seeds: readonly string[];
  /** Who said hello to it lately. */
  readonly askers: readonly (readonly [member: MemberId, addr: string])[];
  /** How many a new cluster needs. */
  readonly minClusterSize: number;
  /** Whether it keeps its state on a disk. */
  readonly disk: boolean;
  readonly cluster?: ClusterKnowledge;
  /** The cluster that it was taken out of: it joins no other one. */
  readonly only?: string;
  /** In an answer: whether the asking member belongs to this one's cluster. Only who hears a leader says so, and only who decides denies it. */
  readonly knowsYou?: boolean;
}

/** The cluster that somebody belongs to, or belonged to. */
export function belongsTo({ cluster, only }: Pick<Hello, "cluster" | "only">): string | undefined {
  return cluster?.id ?? only;
}

/** Below 0 when `a` is older than `b`. */
export function comparePositions(a: Position, b: Position): number {
  return a[0] - b[0] || a[1] - b[1] || a[2] - b[2];
}

/** Before anything was founded. */
export const NOWHERE: Position = Object.freeze([0, 0, 0] as const);

/** Whether a cluster was founded anew from what was left of another one. */
export function isAfter(id: string, before: string): boolean {
  const [root, count] = split(id);
  const [otherRoot, otherCount] = split(before);
  return root === otherRoot && count > otherCount;
}

/**
 * The id of the cluster that is founded from what is left of another one.
 *
 * @param mark Tells it from those of other founders, where they may not know of each other. Without a dot.
 */
export function nextId(id: string, mark?: string): string {
  const [root, count] = split(id);
  return `${root}.${count + 1}${mark === undefined ? "" : `-${mark}`}`;
}

function split(id: string): readonly [root: string, count: number] {
  const dot = id.lastIndexOf(".");
  return [id.slice(0, dot), Number.parseInt(id.slice(dot + 1))];
}

/** Reads a hello that came from outside; `undefined` when it is none. */
export function readHello(value: unknown): Hello | undefined {
  const it = value as Partial<Record<keyof Hello, unknown>> | null;
  if (typeof it !== "object" || it === null) return undefined;
  const texts = [it.name, it.start, it.addr, it.clusterName];
  const numbers = [it.life, it.minClusterSize];
  const fits = texts.every((text) => typeof text === "string" && text.length <= 1_024) &&
    numbers.every((number) => Number.isSafeInteger(number) && (number as number) >= 0) &&
    isList(it.seeds, (seed) => typeof seed === "string") && isList(it.askers, isPair) &&
    typeof it.disk === "boolean" && (it.only === undefined || typeof it.only === "string") &&
    (it.cluster === undefined || isKnowledge(it.cluster));
  return fits ? it as unknown as Hello : undefined;
}

/** More than this in one list is no list of members. */
const MOST = 10_000;

function isList(value: unknown, fits: (one: unknown) => boolean): boolean {
  return Array.isArray(value) && value.length <= MOST && value.every(fits);
}

function isPair(value: unknown): boolean {
  return Array.isArray(value) && value.length === 2 &&
    value.every((text) => typeof text === "string") && String(value[0]).includes("~");
}

function isKnowledge(value: unknown): boolean {
  const it = value as Partial<Record<keyof ClusterKnowledge, unknown>> | null;
  return typeof it === "object" && it !== null && typeof it.id === "string" &&
    typeof it.works === "boolean" && isList(it.voters, isPair) &&
    isList(it.outgoing ?? [], isPair) &&
    isList(it.position, Number.isSafeInteger) && (it.position as unknown[]).length === 3;
}
