/**
 * What changes the state of a cluster. Decisions travel inside: a member that runs another release comes to the same state.
 *
 * @module
 */
import type { MemberId, Move, Profile } from "./state.ts";

/** Who is to lead a partition that has no leader. Without effect if another one leads by then, or if it may not. */
export type Lead = readonly [partition: number, member: MemberId];

/** Begins a cluster, or goes on with what is left of one. */
export interface Found {
  readonly type: "found";
  readonly cluster: string;
  readonly base: number;
  readonly partitions: number;
  readonly hash: string;
}

/** A member, or another life of one that is down. */
export interface Join {
  readonly type: "join";
  readonly member: MemberId;
  readonly profile: Profile;
}

/** A process of a member begins, or is heard again after it was taken for dead. */
export interface Open {
  readonly type: "open";
  readonly member: MemberId;
  readonly start: string;
  readonly profile: Profile;
  readonly atMs: number;
}

/** A session is over, and what hung on it is free. */
export interface End {
  readonly type: "end";
  readonly member: MemberId;
  readonly session: number;
  readonly atMs: number;
  readonly leads: readonly Lead[];
}

/** A member gives up leaderships. */
export interface Release {
  readonly type: "release";
  readonly member: MemberId;
  readonly tokens: readonly (readonly [partition: number, token: number])[];
}

/** Who holds a partition from now on; what is not named stays. */
export interface PartitionChange {
  readonly partition: number;
  /** The `number` of the record that this was decided on. */
  readonly on: number;
  readonly synced?: readonly MemberId[];
  readonly behind?: readonly MemberId[];
  /** `null`: nobody is to follow the present leader. */
  readonly next?: MemberId | null;
  /** Leads if nobody does. */
  readonly lead?: MemberId;
  /** Goes on without a whole copy, or with one that may lack something. */
  readonly lost?: true;
  /** What copies of a store there are decided: the one of `synced` has the newest. */
  readonly chosen?: true;
  /** There were none: stores begin anew. */
  readonly empty?: true;
  /** A copy was silent: it is only taken out as long as enough others stay. */
  readonly silent?: true;
  /** A member lives without its copy: nobody waits for that one. */
  readonly gone?: true;
}

/** Changes of the controller. */
export interface Assign {
  readonly type: "assign";
  readonly changes: readonly PartitionChange[];
  /** Copies that begin to move. */
  readonly moves?: readonly Move[];
  /** Nothing moves any more. */
  readonly settled?: true;
  /** A lease has passed since the cluster was founded anew. */
  readonly calm?: true;
  /** Members that hold their share by now. */
  readonly placed?: readonly MemberId[];
  /** A leader that somebody chose. */
  readonly pin?: Lead;
  readonly atMs: number;
}

/** A member has a whole copy. */
export interface Copied {
  readonly type: "copied";
  readonly member: MemberId;
  /** `begun`: with nothing, as nobody had anything. It does not count once somebody has. */
  readonly copies: readonly (readonly [partition: number, added: number, how?: "begun"])[];
  /** The leader says so of a store, and decided on this record. */
  readonly on?: number;
}

/** The leader of a partition is about to write the first entry of a store. */
export interface BeginStore {
  readonly type: "store";
  readonly partition: number;
  readonly token: number;
}

/** A member says something else of itself, or is drained. */
export interface Update {
  readonly type: "update";
  readonly name: string;
  readonly profile: Partial<Profile>;
}

/** A member hands on what it has, or what it leads. */
export interface Leave {
  readonly type: "leave";
  readonly member: MemberId;
  readonly returns: boolean;
}

/** A member is none any more. Its session must be over. */
export interface Evict {
  readonly type: "evict";
  readonly member: MemberId;
  readonly reason: "left" | "evicted" | "removed";
  readonly atMs: number;
}

/** Nothing moves for a while, but to repair. */
export interface Pause {
  readonly type: "pause";
  readonly forMs: number;
  readonly atMs: number;
}

/** A setting has another value; `null`: none. */
export interface SetSetting {
  readonly type: "set";
  readonly name: string;
  readonly text: string | null;
  /** The `number` of the record that this was decided on; 0: there was none. Without it the value is set whatever there is. */
  readonly on?: number;
  /** The process that writes, and a number that grows with each of its changes. */
  readonly id?: readonly [writer: string, sequence: number];
}

/** All commands. */
export type Command =
  | Found
  | Join
  | Open
  | End
  | Release
  | Assign
  | Copied
  | Update
  | Leave
  | Evict
  | Pause
  | SetSetting
  | BeginStore;

/** What became of a command. */
export type Outcome =
  /** `number`: that of the session that `open` opened or found, else that of the command. */
  | { readonly done: true; readonly number: number }
  | {
    readonly done: false;
    readonly reason: "nameTaken" | "gone" | "alive" | "outdated" | "tooLarge";
  };

// Why a command changed nothing.
export const outdated: Outcome = Object.freeze({ done: false, reason: "outdated" });
export const gone: Outcome = Object.freeze({ done: false, reason: "gone" });
export const alive: Outcome = Object.freeze({ done: false, reason: "alive" });
export const tooLarge: Outcome = Object.freeze({ done: false, reason: "tooLarge" });
export const nameTaken: Outcome = Object.freeze({ done: false, reason: "nameTaken" });

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true });

/** Writes a command. */
export function encodeCommand(command: Command): Uint8Array {
  return encoder.encode(JSON.stringify(command));
}

/** Reads a command; `undefined` when the bytes hold none. */
export function decodeCommand(bytes: Uint8Array): Command | undefined {
  try {
    const value: unknown = JSON.parse(decoder.decode(bytes));
    return typeof value === "object" && value !== null && "type" in value
      ? value as Command
      : undefined;
  } catch {
    return undefined;
  }
}
