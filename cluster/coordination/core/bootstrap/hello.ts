/**
 * The bootstrap protocol's only message, used as both request and response.
 *
 * @module
 */
import type { MemberId, ProtocolRange } from "../state.ts";
import { isProtocolRange } from "../levels.ts";
import type { History } from "./forks.ts";

/** Orders states: by bootstrap time, then by Raft term and index. */
export type Position = readonly [base: number, term: number, index: number];

/** A member's knowledge of its cluster. */
export interface ClusterSummary {
  /** The cluster id, such as `7f3a.1`, or `7f3a.2-91c0` after a re-bootstrap. */
  readonly id: string;
  /** The voters and their last known addresses. */
  readonly voters: readonly (readonly [member: MemberId, addr: string])[];
  /** During joint consensus: the previous voters, whose majority is also needed. */
  readonly outgoing?: ClusterSummary["voters"];
  readonly position: Position;
  /** Whether the member is in contact with a leader. */
  readonly hasLeader: boolean;
  /**
   * After `recover()`: the members whose replicas all partitions wait for. It is `null` until the
   * sender knows them.
   */
  readonly awaited?: readonly MemberId[] | null;
  /** With persistence, once it has a state of this cluster. */
  readonly history?: History;
  /** With persistence. */
  readonly commitIndex?: number;
  /** Set if the sender is the only member, and has no persistence. */
  readonly lone?: "empty" | "written";
}

/** A member's description of itself to potential peers. */
export interface Hello {
  readonly name: string;
  readonly incarnation: number;
  /** Random process id, by which a process recognizes itself. */
  readonly processId: string;
  readonly addr: string;
  readonly clusterName: string;
  /** The sender's seeds. */
  readonly seeds: readonly string[];
  /** In a request: the receiver is one of those seeds, perhaps under another address than it advertises. */
  readonly toSeed?: true;
  /** The sender is its own only seed, and still listens for its former cluster. No member bootstraps meanwhile. */
  readonly isListening?: true;
  /** Members that probed the sender recently. */
  readonly probers: readonly (readonly [member: MemberId, addr: string])[];
  /** Members required for a bootstrap. */
  readonly minClusterSize: number;
  /** Whether the sender persists its state. */
  readonly disk: boolean;
  /** The sender's share of the data. If absent, it may hold data. */
  readonly weight?: number;
  /** The protocol versions that the sender speaks. If absent, only version 1. */
  readonly protocols?: ProtocolRange;
  readonly cluster?: ClusterSummary;
  /** The cluster that evicted the sender. It joins no other. */
  readonly formerCluster?: string;
  /**
   * In a response: whether the requester is a member. Only members with a quorum confirm it, and
   * only the controller denies it.
   */
  readonly isRequesterMember?: boolean;
}

/** The sender's current or former cluster. */
export function belongsTo(
  { cluster, formerCluster }: Pick<Hello, "cluster" | "formerCluster">,
): string | undefined {
  return cluster?.id ?? formerCluster;
}

/** Below 0 when `a` is older than `b`. */
export function comparePositions(a: Position, b: Position): number {
  const { 0: baseA, 1: termA, 2: indexA } = a;
  const { 0: baseB, 1: termB, 2: indexB } = b;
  return baseA - baseB || termA - termB || indexA - indexB;
}

/** The position of a member without state. */
export const NO_POSITION: Position = Object.freeze([0, 0, 0] as const);

/**
 * The part of a cluster's id that survives a re-bootstrap. With etcd and PostgreSQL, it starts with
 * the first bootstrap's time in seconds.
 */
export function lineageOf(id: string): string {
  return id.split(".", 1)[0]!;
}

/** Whether `id` descends from `before` by re-bootstrap. */
export function isAfter(id: string, before: string): boolean {
  const [root, count] = split(id);
  const [otherRoot, otherCount] = split(before);
  return root === otherRoot && count > otherCount;
}

/**
 * The cluster id after a re-bootstrap.
 *
 * @param mark Distinguishes concurrent re-bootstraps. Must not contain a dot.
 */
export function nextId(id: string, mark?: string): string {
  const [root, count] = split(id);
  return `${root}.${count + 1}${mark === undefined ? "" : `-${mark}`}`;
}

function split(id: string): readonly [root: string, count: number] {
  const dot = id.lastIndexOf(".");
  return [id.slice(0, dot), Number.parseInt(id.slice(dot + 1))];
}

/** Validates a received hello. Returns `undefined` if it is malformed. */
export function readHello(value: unknown): Hello | undefined {
  const it = value as Partial<Record<keyof Hello, unknown>> | null;
  if (typeof it !== "object" || it === null) return undefined;
  const texts = [it.name, it.processId, it.addr, it.clusterName];
  const numbers = [it.incarnation, it.minClusterSize];
  const fits = texts.every((text) => typeof text === "string" && text.length <= 1_024) &&
    numbers.every((number) => Number.isSafeInteger(number) && (number as number) >= 0) &&
    isList(it.seeds, (seed) => typeof seed === "string") && isList(it.probers, isPair) &&
    typeof it.disk === "boolean" && isProtocolRange(it.protocols) &&
    (it.formerCluster === undefined || typeof it.formerCluster === "string") &&
    (it.cluster === undefined || isClusterSummary(it.cluster));
  return fits ? it as unknown as Hello : undefined;
}

/** Longer lists are malformed. */
const MAX_LIST_LENGTH = 10_000;
/** Comparing two lists of gaps takes quadratic time. */
const MAX_GAPS = 256;

function isList(value: unknown, fits: (one: unknown) => boolean): boolean {
  return Array.isArray(value) && value.length <= MAX_LIST_LENGTH && value.every(fits);
}

function isPair(value: unknown): boolean {
  return Array.isArray(value) && value.length === 2 &&
    value.every((text) => typeof text === "string") && String(value[0]).includes("~");
}

function isClusterSummary(value: unknown): boolean {
  const it = value as Partial<Record<keyof ClusterSummary, unknown>> | null;
  return typeof it === "object" && it !== null && typeof it.id === "string" &&
    typeof it.hasLeader === "boolean" && isList(it.voters, isPair) &&
    isList(it.outgoing ?? [], isPair) &&
    isList(it.awaited ?? [], (member) => typeof member === "string") &&
    (it.history === undefined || isHistory(it.history)) &&
    (it.commitIndex === undefined || Number.isSafeInteger(it.commitIndex)) &&
    isList(it.position, Number.isSafeInteger) && (it.position as unknown[]).length === 3;
}

function isHistory(value: unknown): boolean {
  const { version, gaps, sessions } = Object(value) as Partial<Record<keyof History, unknown>>;
  const endsInNumber = (isFirst: (one: unknown) => boolean) => (pair: unknown) =>
    Array.isArray(pair) && pair.length === 2 && isFirst(pair[0]) && Number.isSafeInteger(pair[1]);
  return Number.isSafeInteger(version) && isList(gaps, endsInNumber(Number.isSafeInteger)) &&
    (gaps as unknown[]).length <= MAX_GAPS &&
    isList(sessions, endsInNumber((member) => typeof member === "string"));
}
