/**
 * The internal access to a `Cluster` for other modules of this package.
 *
 * @module
 */
import type { Caller } from "../coordination/engine.ts";
import { RELEASE } from "../../kit/release.ts";
import { misuse } from "../../kit/pure/options.ts";
import type { OwnRegistry } from "../../metrics/_own_registry.ts";
import type { countInWindow } from "../store/caller/window_counts.ts";
import type { MemberRuntime } from "./member_runtime.ts";
import type { EarlyCalls } from "./handles/early_calls.ts";
import type { MemberEngine } from "./runtime_context.ts";

/** The internals of a `Cluster`. */
export interface Internals<Context = MemberEngine> {
  /** With a simulated thread, the member that is the engine. */
  readonly inner?: (() => object | undefined) | undefined;
  /** The version of the package copy that created the member. */
  readonly release: string;
  /** Calls `attach` at startup, before the member contacts any peer, or immediately if it has started. */
  readonly onStart: (attach: (context: Context) => void) => void;
  /** @throws {Error} Before the start. @throws {StoppedError} Once `close()` has drained all work. */
  readonly running: (action: string) => Context;
  /** Holds calls while the member starts. */
  readonly early: EarlyCalls;
  /** Advances virtual time, if there is any, until the promise settles. */
  readonly waiting: <T>(promise: Promise<T>) => Promise<T>;
  /** Records the signal that is about to shut the member down. */
  readonly signalled: (signal: "SIGTERM" | "SIGINT") => void;
  /** Hands off as `close()` does, but goes on serving calls. Afterwards only pending calls keep the process alive. */
  readonly standBy: () => Promise<void>;
  /** Whether the member saves its data when no other stays. Known once it is starting. */
  readonly savesData: () => boolean;
  /** Whether jobs or tasks prolong the standby, on either thread. */
  readonly hasRunningJobs: () => Promise<boolean>;
  /** @throws {ClusterError} `noAgreement` with a strategy that has no consensus. */
  readonly assertConsensus: (action: string) => void;
  /** Adds a module's metrics to the member's. Returns a function that unregisters them. */
  readonly addMetrics: (metrics: OwnRegistry) => () => void;
  /** For the rate limiter, whose import must not load the store's engine. */
  readonly countInWindow: typeof countInWindow;
  /** Returns the member's one instance of a component, created on first use. Works before startup. */
  readonly part: <T>(name: string, make: (internals: Internals) => T) => T;
}

/** The part of {@link Internals} that a client has too. Adapters and handles work with either. */
export interface HostInternals
  extends
    Pick<Internals<Caller>, "release" | "onStart" | "running" | "waiting">,
    Partial<Pick<Internals, "early" | "addMetrics" | "assertConsensus">> {
  readonly part: <T>(name: string, make: (internals: HostInternals) => T) => T;
}

/** Registered globally, so that all loaded copies of the package share it. */
const INTERNALS = Symbol.for("@ck/cluster/internals");

/** Attaches the internals to a `Cluster`. */
export function defineInternals(cluster: object, own: Omit<Internals, "part" | "release">): void {
  const parts = new Map<string, unknown>();
  const internals: Internals = {
    ...own,
    release: RELEASE,
    part<T>(name: string, make: (internals: Internals) => T): T {
      if (!parts.has(name)) parts.set(name, make(internals));
      return parts.get(name) as T;
    },
  };
  Object.defineProperty(cluster, INTERNALS, { value: internals });
}

/** Returns a member's internals. @throws {TypeError} If it is no `Cluster`, or comes from another version of the package. */
export function internalsOf(cluster: object, action: string): Internals {
  const internals = (cluster as { readonly [INTERNALS]?: Internals } | undefined)?.[INTERNALS];
  if (internals !== undefined) return ofThisRelease(internals, action);
  if (typeof (cluster as Partial<PromiseLike<unknown>> | undefined)?.then === "function") {
    throw new TypeError(
      `Cannot ${action} as 'cluster' must be a Cluster, not a promise: await Cluster.join() first`,
    );
  }
  throw new TypeError(misuse(action, "'cluster' must be a Cluster", cluster));
}

/** @throws {TypeError} If they come from another version of the package. */
export function ofThisRelease<T extends HostInternals>(internals: T, action: string): T {
  if (internals.release === RELEASE) return internals;
  throw new TypeError(
    `Cannot ${action} as 'cluster' comes from another version of @ck/cluster (${internals.release}) than this import (${RELEASE}): install a single version`,
  );
}

/** For the engine's own components, and for tests. The engine must be on this thread. */
export function engineInternalsOf(cluster: object, action: string): Internals<MemberRuntime> {
  const inner = internalsOf(cluster, action).inner?.() ?? cluster;
  return internalsOf(inner, action) as Internals<MemberRuntime>;
}

/** For calls that may precede the start. @throws {StoppedError} Once `close()` has drained all work. */
export function assertNotClosed({ running }: HostInternals, action: string): void {
  try {
    running(action);
  } catch (error) {
    // By name, as the member may come from another copy of the package.
    if ((error as Error).name === "StoppedError") throw error;
  }
}
