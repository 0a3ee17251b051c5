import type { Address } from "../../strategy.ts";
import { sameBytes } from "./address.ts";
import { generationOf, generationTag } from "./generation.ts";
import type { NodeState } from "../messages.ts";
import type { Suspicion } from "../detection/suspicion.ts";

/** Considered alive. */
export const ALIVE = 0 satisfies NodeState;
/** Suspected; still a peer. */
export const SUSPECT = 1 satisfies NodeState;
/** Declared dead. */
export const DEAD = 2 satisfies NodeState;
/** Left gracefully. */
export const LEFT = 3 satisfies NodeState;

export { VERSIONS } from "../wire/versions.ts";

/** Maximum name length in UTF-16 code units. */
export const MAX_NAME_LENGTH = 1024;

/** Whether a name is valid. */
export function isName(name: string): boolean {
  return name !== "" && name.length <= MAX_NAME_LENGTH;
}

/** Describes an invalid name for the log. */
export function describeInvalidName(name: string): string {
  return `has ${name.length} characters, not 1 to ${MAX_NAME_LENGTH}: ${name.slice(0, 32)}…`;
}

/** The local record of a node. Only the core modifies it. */
export interface Member {
  readonly name: string;
  /** 4 or 16 bytes. */
  addr: Uint8Array;
  port: number;
  /** `addr` and `port` as text. */
  address: Address;
  /** The metadata, unless it is a generation: see {@link metaOf}. */
  otherMeta: Uint8Array | undefined;
  /** The generation decoded from the metadata. */
  generation: number | undefined;
  /** Six bytes. */
  vsn: Uint8Array;
  incarnation: number;
  state: NodeState;
  /** Instant of the last change of `state`. */
  changedAt: number;
  /**
   * Peers' suspect and dead messages are ignored up to this incarnation, because they concern an
   * evicted generation or cannot be refuted. Local probes still count. −1 ignores none.
   */
  formerIncarnation: number;
  suspicion: Suspicion | undefined;
  /** The position in the table's list, maintained by the table. */
  index: number;
}

/** Whether a node in this state is a peer. */
export function isPeer(state: NodeState): boolean {
  return state === ALIVE || state === SUSPECT;
}

/** A member's metadata. A generation is kept as a number: a typed array of 11 bytes costs more than the rest of a record. */
export function metaOf(member: Member): Uint8Array | undefined {
  return member.generation === undefined ? member.otherMeta : generationTag(member.generation);
}

/** Stores metadata and returns whether it changed. */
export function changeMeta(member: Member, meta: Uint8Array | undefined): boolean {
  if (hasMeta(member, meta)) return false;
  member.generation = generationOf(meta);
  member.otherMeta = member.generation === undefined ? meta : undefined;
  return true;
}

/** Whether a member has these metadata. */
export function hasMeta(member: Member, meta: Uint8Array | undefined): boolean {
  const generation = generationOf(meta);
  return generation === member.generation &&
    (generation !== undefined || sameBytes(meta, member.otherMeta));
}
