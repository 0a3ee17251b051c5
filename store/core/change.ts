/**
 * What the leader of a partition and those who hold it say to each other.
 *
 * @module
 */

/** One copy for good: `member#added`. One that was taken away and given again is another, and empty. */
export type CopyId = string;

/** One step of a partition's data: applied as a whole, or not at all. */
export interface Change {
  /** Counted from 1. */
  readonly position: number;
  /** In which reign it was made. It keeps that, whoever sends it later. */
  readonly reign: number;
  /** Grows from change to change, also from one leader to the next: what is forgotten by it is forgotten alike by all. */
  readonly timeMs: number;
  /** Names the request, so that a repetition changes nothing. */
  readonly by: RequestId | undefined;
  /** `null` deletes. */
  readonly sets: readonly (readonly [key: string, text: string | null])[];
}

/** Who asked, the number of the request, and the lowest one that this writer still waits for. */
export type RequestId = readonly [writer: string, number: number, oldest: number];

/** The last change before some others. */
export interface Mark {
  readonly position: number;
  readonly reign: number;
}

/** Who has a partition, as committed. */
export interface Table {
  /** Of the last commit for this partition. */
  readonly number: number;
  readonly leader: CopyId;
  /** Names the reign: larger than every one before. */
  readonly reign: number;
  readonly synced: readonly CopyId[];
  readonly behind: readonly CopyId[];
  /** Those of both whose member has no session. */
  readonly down: readonly CopyId[];
  /** So many must be synced for a change to be confirmed. */
  readonly floor: number;
}

/** The next changes, or none: then it only says who leads, and what is confirmed. */
export interface Append {
  readonly type: "append";
  readonly to: CopyId;
  readonly synced: boolean;
  readonly reign: number;
  readonly before: Mark;
  readonly changes: readonly Change[];
  readonly confirmed: number;
}

/** One try to fill a copy: later ones are larger. */
export type Attempt = readonly [reign: number, tries: number];

/** Below 0 when `a` came before `b`. */
export function compareAttempts(a: Attempt, b: Attempt): number {
  return a[0] - b[0] || a[1] - b[1];
}

/** All of a copy is sent anew: this is where it begins. */
export interface Fill {
  readonly type: "fill";
  readonly to: CopyId;
  readonly reign: number;
  readonly attempt: Attempt;
  readonly from: Mark;
  readonly timeMs: number;
}

/** Some of the entries. */
export interface Piece {
  readonly type: "piece";
  readonly to: CopyId;
  readonly attempt: Attempt;
  /** Counted from 0. */
  readonly index: number;
  readonly isLast: boolean;
  /** What was confirmed when it was read. */
  readonly till: number;
  readonly entries: readonly (readonly [key: string, text: string, position: number])[];
  readonly writers: readonly (readonly [writer: string, memory: WriterMemory])[];
}

/** What is remembered of one writer. */
export interface WriterMemory {
  /** Lower ones were answered, or given up. */
  readonly oldest: number;
  readonly timeMs: number;
  /** What the first key was set to by the requests since. */
  readonly done: readonly (readonly [number: number, text: string | null])[];
}

/** What a copy answers. */
export type Answer =
  /** There is no such copy. `number`: of the table by which it knows. */
  | { readonly type: "gone"; readonly number: number }
  /** A later leader was heard. */
  | { readonly type: "deposed"; readonly reign: number }
  | {
    readonly type: "has";
    /** Up to where it equals the leader's; `undefined`: it lacks what came before, and has `have`. */
    readonly match: number | undefined;
    readonly have: number;
    readonly whole: boolean;
    readonly attempt: Attempt;
    /**
     * Of a copy that is behind: the number of the table for which the application has what it keeps itself; 0: not yet. A later table may
     * have it copy anew.
     */
    readonly carried?: number;
    /** Its member holds as much as it may. */
    readonly full?: boolean;
  };
