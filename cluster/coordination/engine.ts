/**
 * The interface between a member's engine and its application side.
 *
 * The engine has the port, the control plane, the data, and the leaders of queues and locks. The
 * application side has the handles and runs all user code. On one thread its calls are direct; with
 * `thread: true` they are messages, and the properties below are a mirror.
 *
 * @module
 */
import type { Held, Leaderships, LeaderWork } from "./leaderships.ts";
import type { LocalMember, MemberContext } from "./member_context.ts";
import type { PeerMonitor } from "./peer_monitor.ts";
import type { Environment } from "./strategy.ts";

/** What the handles of stores, queues and channels use. A member and a client both provide it. */
export interface Caller extends
  Environment,
  Pick<
    MemberContext,
    "fail" | "logger" | "state" | "watchers" | "calls" | "components" | "pacer"
  > {
  readonly local: Pick<LocalMember, "leaseMs" | "timing" | "failoverMs" | "hasQuorum">;
  readonly data: {
    /** How far `wallMs` is ahead of the time by which entries expire; 0 unless the clock is wrong. */
    readonly clockSkewMs: number;
  };
  readonly monitor: Pick<PeerMonitor, "raise">;
  /** A client has no phases of shutdown. */
  readonly shutdown?: MemberContext["shutdown"];
  /** A name that nothing else in the cluster has. */
  uniqueName(): string;
  /** Returns the one instance of an endpoint, which is local, in a thread or remote. */
  connect<T>(endpoint: Endpoint<T>): T;
}

/** What the application side may use of a running member. */
export interface Engine extends
  Caller,
  Pick<
    MemberContext,
    "tolerate" | "coordination" | "view" | "isShutdownPending" | "drains" | "propose" | "until"
  > {
  readonly shutdown: MemberContext["shutdown"];
  /** The application's `Date.now()`, if that can differ from `wallMs`: a test's mock does not reach another thread. */
  readonly dateMs?: (() => number) | undefined;
  readonly local: Omit<LocalMember, "holdsReadLease">;
  readonly leaderships: {
    of(partition: number, tier: "application"): Held | undefined;
    add(work: LeaderWork, tier: "objects"): void;
  } & Pick<Leaderships, "epochOf" | "countOf">;
  readonly monitor: Pick<PeerMonitor, "hasStarted" | "declareKind" | "raise">;
  readonly data: Caller["data"] & {
    /** Whether a partition that this member leads refuses more data of objects. */
    isFull(partition: number): boolean;
  };
  /** Aborts this side's copy of a signal from the engine, before the engine is told to release its work. */
  revoke(held: Pick<Held, "signal">, reason?: Error): void;
  /** Whether a lease has ended on its way to user code. */
  isRevoked(held: Held): boolean;
}

/**
 * The engine's methods for one subject. So that they can cross threads, each argument is one of these:
 *
 * - plain data or an error;
 * - a function, which may be called until the method's promise settles;
 * - a record with a `signal`, which works for as long;
 * - a {@link Held}, whose signal works until it aborts. A method may also return one.
 *
 * Calls arrive in the order in which they were made, across all endpoints.
 */
export interface Endpoint<T> {
  readonly name: string;
  /** It is never set, and carries the type. */
  readonly type?: T;
  /**
   * Notifications return nothing, and streams an async iterable. All others return a {@link Returned}.
   * Requests and streams may fail with `overloaded` before they reach the engine. An essential request
   * never does, so its callers must bound their number.
   */
  readonly methods: {
    readonly [Name in keyof T]-?: "request" | "essential" | "notification" | "stream";
  };
}

/** A result from the other side, which is always a promise if that is another thread. */
export type Returned<T> = T | Promise<T>;
