/**
 * What the rooms that stand on a member may use of it, and programs may not.
 *
 * @module
 */
import { misuse } from "../kit/pure/options.ts";
import type { OwnRegistry } from "../metrics/_own_registry.ts";
import type { MemberRuntime } from "./member_runtime.ts";

/** The inside of a `Cluster`. */
export interface Internals {
  /** Calls back when the member begins to start, before it hears of anybody; at once if it has begun. */
  readonly onStart: (attach: (runtime: MemberRuntime) => void) => void;
  /** @throws {Error} Before the start. @throws {StoppedError} From `close()` on. */
  readonly running: (action: string) => MemberRuntime;
  /** In a simulated world, time passes while somebody waits for this. */
  readonly waiting: <T>(promise: Promise<T>) => Promise<T>;
  /** @throws {ClusterError} `noAgreement`, where each member decides for itself. */
  readonly assertConsensus: (action: string) => void;
  /** Shows the metrics of a room beside the member's. Returns what takes them out of the user's registry again. */
  readonly addMetrics: (metrics: OwnRegistry) => () => void;
  /** What a room has once for each member: made when it is first asked for, and found again by `name`. */
  readonly part: <T>(name: string, make: (internals: Internals) => T) => T;
}

const INTERNALS = Symbol.for("@ck/cluster/internals");

/** Gives a member its inside. */
export function defineInternals(cluster: object, own: Omit<Internals, "part">): void {
  const parts = new Map<string, unknown>();
  const internals: Internals = {
    ...own,
    part<T>(name: string, make: (internals: Internals) => T): T {
      if (!parts.has(name)) parts.set(name, make(internals));
      return parts.get(name) as T;
    },
  };
  Object.defineProperty(cluster, INTERNALS, { value: internals });
}

/** The inside of a member. @throws {TypeError} When it is none, such as the promise of one. */
export function internalsOf(cluster: object, action: string): Internals {
  const internals = (cluster as { readonly [INTERNALS]?: Internals } | undefined)?.[INTERNALS];
  if (internals !== undefined) return internals;
  throw new TypeError(misuse(action, "'cluster' must be a Cluster", cluster));
}
