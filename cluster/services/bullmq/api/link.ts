/**
 * How BullMQ's backends reach a member: directly, or through a client.
 *
 * @module
 */
import { setMaxListeners } from "node:events";
import process from "node:process";
import { HostResolver, type HostSource } from "../../../member/handles/host_resolver.ts";
import { assertNotClosed, type HostInternals } from "../../../member/internals.ts";
import type { Engine } from "../../../coordination/engine.ts";
import { ClusterError } from "../../../coordination/errors.ts";
import { type Clock, systemClockOf } from "../../../../kit/clock.ts";
import type { Logger } from "../../../../kit/logger.ts";
import { REAL_TIMERS } from "../../../../kit/real_timers.ts";
import { nextTurn } from "../../../../kit/scheduling/next_turn.ts";
import { Pacer } from "../../../../kit/scheduling/pacer.ts";
import { BULLMQ_CALLS } from "../endpoint.ts";
import type { BullmqRequest } from "../engine/method.ts";
import { NoHostError } from "./request_errors.ts";

const ACTION = "use BullMQ";
const CLIENT_NAME = `client-${process.pid}`;
/** Taken now, so that a test's mock of the time ages no batch. */
const realWallMs = Date.now;

/** A member, or a client, which has no address. */
interface ReadyHost {
  readonly self?: { readonly addr: string };
  partition(key: string): number;
}

/** The way to a member, with the clocks of this side. */
export interface Link {
  readonly clock: Clock;
  readonly wallMs: () => number;
  readonly defer: (act: () => void) => void;
  readonly pacer: Pacer;
  /** It is absent until the member has started, or the client has connected. */
  readonly logger?: Logger;
  /** A client has none. */
  readonly shutdown?: Engine["shutdown"] | undefined;
  /** Names this process for BullMQ's list of workers. */
  readonly host: string;
  /** Lets virtual time pass while a promise is pending. */
  readonly waiting: <T>(promise: Promise<T>) => Promise<T>;
  /** Aborts when the member's start ends, so that the calls that it refused need not back off. */
  readonly startEnded?: AbortSignal | undefined;
  /** A name that nothing else in the cluster has. */
  uniqueName(): string;
  /** @param placement The key whose partition the request is for. */
  send(placement: string, request: BullmqRequest): Promise<string>;
}

/**
 * Returns a function that gives the current link. Until a member has started, that link fails as in an outage.
 *
 * @throws {TypeError | ClusterError} For no member or client, or one that cannot store data.
 */
export function linkTo(host: HostSource<ReadyHost>): () => Link {
  let attached: HostInternals | undefined;
  const start = new AbortController();
  setMaxListeners(0, start.signal);
  let link = systemLink(() => {
    if (attached !== undefined) assertNotClosed(attached, ACTION);
    resolver.request();
    throw resolver.outage ??
      new ClusterError(
        "timeout",
        `Cannot ${ACTION} as the member has not started, or the client has not connected`,
      );
  }, start.signal);
  const fail = (failure: Error): void => {
    const error = new NoHostError(failure.message, { cause: failure.cause ?? failure });
    link = systemLink(() => Promise.reject(error));
    start.abort();
  };
  const attach = (ready: ReadyHost, internals: HostInternals): void => {
    attached = internals;
    internals.assertConsensus?.(ACTION);
    whenStarted(ready, internals, start, (started) => link = started);
  };
  // Each retry of a command requests the host again.
  const resolver: HostResolver<ReadyHost> = new HostResolver(host, ACTION, {
    attach,
    fail,
    isWaiting: () => false,
  });
  return () => link;
}

function systemLink(send: Link["send"], startEnded?: AbortSignal): Link {
  const clock = systemClockOf(undefined, REAL_TIMERS);
  return {
    clock,
    wallMs: realWallMs,
    defer: nextTurn,
    pacer: new Pacer({ clock, defer: nextTurn }),
    host: CLIENT_NAME,
    waiting: (promise) => promise,
    startEnded,
    uniqueName: () => crypto.randomUUID(),
    send,
  };
}

function whenStarted(
  cluster: ReadyHost,
  { early, onStart, running, waiting }: HostInternals,
  start: AbortController,
  use: (link: Link) => void,
): void {
  onStart((engine) => {
    use({
      clock: engine.clock,
      wallMs: engine.wallMs,
      defer: engine.defer,
      pacer: engine.pacer,
      logger: engine.logger,
      shutdown: engine.shutdown,
      get host() {
        return cluster.self?.addr ?? CLIENT_NAME;
      },
      waiting,
      startEnded: start.signal,
      uniqueName: () => engine.uniqueName(),
      send(placement, request) {
        if (running(ACTION).state.partitions.length === 0) {
          throw new ClusterError("timeout", `Cannot ${ACTION} as the member is still starting`);
        }
        return engine.connect(BULLMQ_CALLS).send(cluster.partition(placement), request);
      },
    });
    const end = () => start.abort();
    if (early?.isHolding) early.hold(end, undefined, Infinity).catch(end);
    else end();
  });
}
