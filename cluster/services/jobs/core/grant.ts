/**
 * The protocol shared by locks, singletons and jobs. The leader of a name stores a grant,
 * offers it to its member, and repeats the offer until the reply is final. A final reply never
 * changes, so a later leader may repeat the offer, and a late offer is harmless. Grants are stored
 * and sent as JSON, so a renamed field needs an entry in `../engine/codec.ts`.
 *
 * @module
 */

/** The right of one session to hold a name once. */
export interface Grant {
  readonly name: string;
  readonly session: number;
  readonly token: number;
}

/** A ticket in the queue of a lock. */
export interface LockGrant extends Grant {
  readonly kind: "lock";
  /** Identifies the call within its session. */
  readonly id: number;
  /** Set for a client. It gets no offers: it asks for its lock, and renews this lease. */
  readonly leaseMs?: number;
}

/** One term of a singleton. */
export interface SingletonGrant extends Grant {
  readonly kind: "duty";
  /** The leader epoch that issued it. Orders grants even after a partition has lost its data. */
  readonly epoch: number;
  /** Asks the holder to stop. */
  readonly stop?: true;
}

/** One attempt at a run of a job. Instants are wall time. */
export interface RunGrant extends Grant {
  readonly kind: "job";
  /** The leader epoch that issued it. */
  readonly epoch: number;
  readonly dueMs: number;
  readonly attempt: number;
}

export type AnyGrant = LockGrant | SingletonGrant | RunGrant;

/** Orders the grants of one kind and partition. The result is positive if `a` was issued later. */
export function compareGrants(a: SingletonGrant | RunGrant, b: SingletonGrant | RunGrant): number {
  return a.epoch - b.epoch || a.token - b.token;
}

/**
 * How a grant ended. `declined`: it never started, and never will. `lost`: its session ended first.
 */
export type GrantOutcome = "done" | "failed" | "declined" | "lost";

/** The reply to an offer. `busy`: the work is still running. */
export interface Reply {
  readonly outcome: GrantOutcome | "busy";
  /** How long ago it ended. */
  readonly agoMs?: number;
  /** How long it has run. */
  readonly tookMs?: number;
  /** The error that a failed run threw. */
  readonly error?: string;
}

/** An input of each core that makes offers. */
export interface Replied<T extends Grant> extends Reply {
  readonly type: "replied";
  readonly grant: T;
}

/** The effects of the cores. The saves of one step are atomic, unless they take megabytes. */
export type Effect =
  /** `undefined` deletes. */
  | { readonly type: "save"; readonly key: string; readonly value: unknown }
  /** Deletes with a later write. A leader that still finds the grant gets the same reply. */
  | { readonly type: "deleteLazily"; readonly key: string }
  /** Deletes a client's ticket. No later offer is sent before that is committed, as the next leader could grant the ticket. */
  | { readonly type: "revoke"; readonly key: string }
  /** Offers a grant once the latest save of the key `after` is committed. */
  | { readonly type: "offer"; readonly grant: AnyGrant; readonly after: string }
  | { readonly type: "warn"; readonly name: string; readonly message: string };

/** What earlier leaders saved. */
export type Saved = ReadonlyMap<string, unknown>;

/** The values under a key prefix, by the rest of their keys. */
export function savedWithPrefix<T>(saved: Saved, prefix: string): Map<string, T> {
  const found = new Map<string, T>();
  for (const [key, value] of saved) {
    if (key.startsWith(prefix)) found.set(key.slice(prefix.length), value as T);
  }
  return found;
}
