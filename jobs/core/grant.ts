/**
 * What locks, duties and jobs have in common: the leader of a name stores whose turn it is, offers it to that member, and asks again until
 * the answer is final. A final answer stays true, so any later leader may ask again, and a late offer does no harm.
 *
 * @module
 */

/** One holding of a name, by one session. */
export interface Turn {
  readonly name: string;
  readonly session: number;
  readonly token: number;
}

/** A place in the queue of a lock. */
export interface LockTurn extends Turn {
  readonly kind: "lock";
  /** Names the call within its session. */
  readonly id: number;
}

/** One term of a duty. */
export interface DutyTurn extends Turn {
  readonly kind: "duty";
  /** The token of the leader that gave it. Orders turns also where a partition has lost its data. */
  readonly reign: number;
  /** It is asked back. */
  readonly stop?: true;
}

/** One attempt at a run of a job. Instants are wall time. */
export interface RunTurn extends Turn {
  readonly kind: "job";
  /** As that of a {@link DutyTurn}. */
  readonly reign: number;
  readonly dueMs: number;
  readonly attempt: number;
}

export type AnyTurn = LockTurn | DutyTurn | RunTurn;

/** How a turn ended. `declined`: it never began, and never will. `lost`: its session ended first. */
export type Ending = "done" | "failed" | "declined" | "lost";

/** The answer to an offer. `busy`: it is under way. */
export interface Reply {
  readonly outcome: Ending | "busy";
  /** How long ago it ended. */
  readonly agoMs?: number;
  /** How long it has worked. */
  readonly tookMs?: number;
}

/** An input of each core that makes offers. */
export interface Replied<T extends Turn> extends Reply {
  readonly type: "replied";
  readonly turn: T;
}

/** What the cores ask for. The saves of one step are one change. */
export type Effect =
  /** `undefined` deletes. */
  | { readonly type: "save"; readonly key: string; readonly value: unknown }
  /** Deletes with a later change. A leader that still finds the turn hears the same answer. */
  | { readonly type: "forget"; readonly key: string }
  /** Offers a turn, once the latest save of the key `after` is confirmed. */
  | { readonly type: "offer"; readonly turn: AnyTurn; readonly after: string }
  | { readonly type: "warn"; readonly name: string; readonly message: string };

/** What earlier leaders saved. */
export type Saved = ReadonlyMap<string, unknown>;

/** The values whose keys begin alike, by the rest of their keys. */
export function savedBelow<T>(saved: Saved, prefix: string): Map<string, T> {
  const found = new Map<string, T>();
  for (const [key, value] of saved) {
    if (key.startsWith(prefix)) found.set(key.slice(prefix.length), value as T);
  }
  return found;
}
