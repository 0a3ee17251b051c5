/**
 * A worker in a process that is not a member. Any member relays its requests to the leaders.
 *
 * @module
 */
import { setMaxListeners } from "node:events";
import type { MemberContext } from "../../coordination/member_context.ts";
import { MIN_CLIENT_SESSION } from "../../jobs/queue/core/claim_expiry.ts";
import { encodeCommand } from "../../jobs/queue/core/commands.ts";
import type { RelayRequest } from "../../jobs/queue/relay.ts";
import type { WorkerHost } from "../../jobs/queue/worker_host.ts";
import { LogThrottle } from "../../kit/logger.ts";
import { pauseAtMost, within } from "../../kit/pause.ts";
import { StoppedError } from "../../kit/stopped_error.ts";
import { TaskWorker, type WorkerSettings } from "../../messaging/queue/worker.ts";
import { runnerOf } from "../../messaging/queue/task_runner.ts";

const HEARTBEAT_INTERVAL_MS = 1_000;
const MIN_TIMEOUT_MS = 1_000;
const MAX_TIMEOUT_MS = 10_000;
/** A member retries a write for at most this long. */
const LATE_CLAIM_MS = 60_000;
/** How long a closing client waits for its last reports. */
const STOP_TIMEOUT_MS = 2_000;
const LOG_INTERVAL_MS = 30_000;

/** The process of a client worker, and its way to the members. */
export interface WorkerEnvironment
  extends
    Pick<MemberContext, "clock" | "wallMs" | "random" | "defer" | "logger">,
    Pick<WorkerHost, "isolation"> {
  /** Sends a request to any member. After a rejection, `outcome` tells whether it may have run. */
  request(
    request: RelayRequest,
    options: { readonly timeoutMs: number; readonly isIdempotent: boolean },
  ): Promise<string>;
}

/** See the module. */
export class ClientWorker {
  readonly #environment: WorkerEnvironment;
  readonly #identity: { readonly queue: string; readonly session: number };
  readonly #worker: TaskWorker;
  readonly #closing = new AbortController();
  readonly #throttle = new LogThrottle(LOG_INTERVAL_MS);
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
      runnerOf(settings.handler, environment.wallMs),
    );
    void this.#sendHeartbeats();
  }

  /** See {@link TaskWorker.close}. */
  close(): Promise<void> {
    if (!this.#closing.signal.aborted) this.#announce("leave").catch(() => {});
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

  #hostOf(stopped: AbortSignal): WorkerHost {
    const { clock, wallMs, defer, logger, isolation, request } = this.#environment;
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
      canClaim: true,
      sessionLeaseMs: Infinity,
      lateClaimMs: LATE_CLAIM_MS,
      get leaders() {
        return leaders();
      },
      nextClaim: () => ({ session, id: ++lastClaimId, survives: "outages" }),
      coverOf: () => 0,
      watch: (watch) =>
        request({ kind: "watch", ...watch }, { timeoutMs: MAX_TIMEOUT_MS, isIdempotent: true })
          .then(JSON.parse).catch(() => null),
      send: (partition, command) =>
        request({ kind: "command", partition, text: encodeCommand(command) }, {
          timeoutMs: this.#timeoutMs,
          isIdempotent: command.type !== "claim",
        }),
    };
  }

  #announce(kind: "heartbeat" | "leave"): Promise<string> {
    const options = { timeoutMs: MAX_TIMEOUT_MS, isIdempotent: true };
    return this.#environment.request({ kind, ...this.#identity }, options);
  }

  async #sendHeartbeats(): Promise<void> {
    const { clock, logger } = this.#environment;
    const { signal } = this.#closing;
    while (!signal.aborted) {
      try {
        this.#leaders = JSON.parse(await this.#announce("heartbeat"));
        this.#worker.update();
      } catch (error) {
        if (!signal.aborted && this.#throttle.pass("heartbeat", clock.now()) !== undefined) {
          const { queue } = this.#identity;
          logger.warn("no member serves this worker; trying again", { queue, error });
        }
      }
      await pauseAtMost(clock, HEARTBEAT_INTERVAL_MS, signal);
    }
  }
}
