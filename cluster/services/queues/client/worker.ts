/**
 * A worker in a process that is not a member. Any member relays its requests to the leaders.
 *
 * @module
 */
import { setMaxListeners } from "node:events";
import { MIN_CLIENT_SESSION } from "../../../coordination/core/sessions/client_sessions.ts";
import type { MemberContext } from "../../../coordination/member_context.ts";
import type { RelayedCommand, RelayRequest, WorkerIdentity } from "../engine/worker_relay.ts";
import { WatchBatches } from "../worker/watch_batches.ts";
import type { WorkerCommand, WorkerHost } from "../worker/worker_host.ts";
import { within } from "../../../../kit/scheduling/clock_waits.ts";
import { StoppedError } from "../../../../kit/stopped_error.ts";
import { TaskWorker, type WorkerSettings } from "../worker/worker.ts";
import { runnerOf } from "../worker/task_runner.ts";
import { Heartbeats } from "./heartbeats.ts";

const MIN_TIMEOUT_MS = 1_000;
const MAX_TIMEOUT_MS = 10_000;
/** A member retries a write for at most this long. */
const LATE_CLAIM_MS = 60_000;
/** How long a closing client waits for its last reports. */
const STOP_TIMEOUT_MS = 2_000;

/** The process of a client worker, and its way to the members. */
export interface WorkerEnvironment
  extends
    Pick<MemberContext, "clock" | "wallMs" | "random" | "defer" | "logger">,
    Pick<WorkerHost, "isolation" | "pacer"> {
  /** Sends a request to any member. After a rejection, `outcome` tells whether it may have run. */
  request(request: Exclude<RelayRequest, RelayedCommand>, timeoutMs: number): Promise<string>;
  /** The same for a command, which it numbers. */
  command(partition: number, command: WorkerCommand, timeoutMs: number): Promise<string>;
}

/** The requests that the workers of one environment share. */
interface SharedRequests {
  readonly heartbeats: Heartbeats;
  readonly watches: WatchBatches;
}

const sharedRequests = new WeakMap<WorkerEnvironment, SharedRequests>();

function sharedRequestsOf(environment: WorkerEnvironment): SharedRequests {
  const { clock, defer, logger } = environment;
  const send = (request: Exclude<RelayRequest, RelayedCommand>): Promise<string> =>
    environment.request(request, MAX_TIMEOUT_MS);
  const shared = sharedRequests.get(environment) ?? {
    heartbeats: new Heartbeats({ clock, logger, send }),
    watches: new WatchBatches(
      (watch) => send({ kind: "watch", ...watch }).then(JSON.parse).catch(() => null),
      defer,
      (what, error) => logger.error(`${what} failed`, { error }),
    ),
  };
  sharedRequests.set(environment, shared);
  return shared;
}

/** Runs a queue's tasks in a client, which claims them through a member. */
export class ClientWorker {
  readonly #environment: WorkerEnvironment;
  readonly #identity: WorkerIdentity;
  readonly #worker: TaskWorker;
  readonly #closing = new AbortController();
  /** Leaves time to try other members within a lease. */
  readonly #timeoutMs: number;
  #leaders: readonly number[] = [];

  /** @param stopped Aborts when the client has closed. */
  constructor(environment: WorkerEnvironment, settings: WorkerSettings, stopped: AbortSignal) {
    const { queue, stalledAfterMs } = settings;
    const session = MIN_CLIENT_SESSION + Math.floor(environment.random() * MIN_CLIENT_SESSION);
    setMaxListeners(0, stopped);
    this.#environment = environment;
    this.#identity = { queue, session };
    this.#timeoutMs = Math.max(
      MIN_TIMEOUT_MS,
      Math.min(Math.ceil(stalledAfterMs / 4), MAX_TIMEOUT_MS),
    );
    this.#worker = new TaskWorker(
      this.#hostOf(stopped),
      settings,
      runnerOf(settings.handler, environment),
    );
    sharedRequestsOf(environment).heartbeats.keepAlive({
      identity: this.#identity,
      signal: this.#closing.signal,
      received: (leaders) => {
        if (this.#leaders === leaders) return;
        this.#leaders = leaders;
        this.#worker.update();
      },
    }).catch((error) => this.#fail(error));
  }

  /** See {@link TaskWorker.close}. */
  close(): Promise<void> {
    if (!this.#closing.signal.aborted) {
      this.#environment.request({ kind: "leave", ...this.#identity }, MAX_TIMEOUT_MS).catch(
        () => {},
      );
    }
    this.#closing.abort();
    return this.#worker.close();
  }

  /** See {@link TaskWorker.release}. */
  release(reason: Error): void {
    this.#worker.release(reason);
  }

  /** Returns the running tasks to the queue, as the client is closing. */
  async stop(): Promise<void> {
    const [closed, reason] = [this.close(), new StoppedError("finish a task")];
    this.release(reason);
    await within(this.#environment.clock, STOP_TIMEOUT_MS, closed);
    this.#worker.stop(reason);
  }

  /** A client has no member to stop. */
  #fail(error: unknown): void {
    const { queue } = this.#identity;
    this.#environment.logger.error("a worker failed: restart it, and report this error", {
      queue,
      error,
    });
  }

  #hostOf(stopped: AbortSignal): WorkerHost {
    const { clock, wallMs, defer, logger, isolation, pacer, command } = this.#environment;
    const { session } = this.#identity;
    const leaders = () => this.#leaders;
    let lastClaimId = 0;
    return {
      clock,
      wallMs,
      defer,
      logger,
      stopped,
      isolation,
      pacer,
      fail: (error) => this.#fail(error),
      canClaim: true,
      sessionLeaseMs: Infinity,
      lateClaimMs: LATE_CLAIM_MS,
      canReportInClaim: () => false, // a client does not learn the protocol level
      get leaders() {
        return leaders();
      },
      nextClaim: () => ({ session, id: ++lastClaimId, survives: "outages" }),
      coverOf: () => 0,
      watch: sharedRequestsOf(this.#environment).watches.watch,
      send: (partition, sent) => command(partition, sent, this.#timeoutMs),
    };
  }
}
