import { abortable } from "@std/async";
import { backendOf } from "../../coordination/coordination.ts";
import type { Durability } from "../../coordination/strategy.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import type { MemberRuntime } from "../member_runtime.ts";
import { saveFinalBackup } from "./final_backup.ts";
import { handOffPartitions, type Wait } from "./partitions.ts";
import { PeerProgress, type PeerStatus, type Progress } from "./peer_progress.ts";
import { type RequestDrain, SOCKETS_CLOSE_MS } from "./request_drain.ts";
import {
  expectedSuccessors,
  hasData,
  lastReplicaCount,
  type ShutdownCause,
  stayingMembers,
} from "./successors.ts";
import { canCommit, leaveCommand } from "./votes.ts";
import { awaitWriteBack } from "./write_back.ts";

const POLL_MS = 20;
const DISCOVERY_TIMEOUT_MS = 1_000;
/** Shorter waits for a successor are not logged. */
const WARN_AFTER_MS = 1_000;

/** How long clients may take to move to another member. */
const CLIENT_MOVE_MS = 2_000;

/** The graceful shutdown of one member. */
export class Shutdown {
  /** Whether the application's calls still work. */
  servesCalls: boolean = true;
  readonly #runtime: MemberRuntime;
  readonly #cause: ShutdownCause;
  readonly #requests: RequestDrain;
  readonly #peers: PeerProgress;
  /** Counted from the signal, like the platform's grace period. It leaves time to stop the work. */
  readonly #successorDeadlineMs: number;
  #discoveryDeadlineMs: number;
  #warnAtMs: number | undefined;
  #hasGivenUp = false;
  /** `undefined` in standby. */
  #progress: Progress | undefined;

  constructor(runtime: MemberRuntime, cause: ShutdownCause, requests: RequestDrain) {
    const { clock, shutdown, strategy, options: { drainTimeoutMs } } = this.#runtime = runtime;
    this.#cause = cause;
    this.#requests = requests;
    // The final backup waits for the end of a standby, so the peers can serve its calls until then.
    const isWorking = () => shutdown.isRunning("callbacks") || runtime.backupFile !== undefined;
    this.#peers = new PeerProgress(
      runtime,
      () => this.#progress ?? (isWorking() ? "working" : "done"),
    );
    this.#successorDeadlineMs = clock.now() + drainTimeoutMs -
      Math.min(strategy.leaseMs, drainTimeoutMs / 4);
    // Discovery is polled, so a successor may have been listed since.
    const refreshed = hasData(runtime.state) ? strategy.refreshCandidates?.() : undefined;
    this.#discoveryDeadlineMs = refreshed ? clock.now() + DISCOVERY_TIMEOUT_MS : -Infinity;
    void refreshed?.then(() => this.#discoveryDeadlineMs = -Infinity);
    shutdown.hasBegun = true;
    runtime.clients.followers.dismiss(Math.min(CLIENT_MOVE_MS, drainTimeoutMs / 4));
    shutdown.endBy(clock.now() + drainTimeoutMs);
    for (const listener of runtime.shutdownListeners) listener(drainTimeoutMs);
  }

  /** Hands off, and keeps the leaderships that no member takes. */
  standBy(permanent: boolean, signal: AbortSignal): Promise<void> {
    return this.#withDeadline(signal, (wait) => this.#handOff(permanent, wait));
  }

  /**
   * Hands off, then waits for the application's work. Gives up after `drainTimeoutMs`.
   *
   * @param permanent Whether the member leaves permanently, and so hands off its replicas too.
   */
  drain(permanent: boolean, signal: AbortSignal | undefined): Promise<void> {
    const runtime = this.#runtime;
    const { strategy, requests, clock, logger, options: { drainTimeoutMs } } = runtime;
    const workDeadlineMs = clock.now() + drainTimeoutMs -
      Math.min(strategy.timing.attemptMs, drainTimeoutMs / 8);
    this.#progress = "working";
    return this.#withDeadline(signal, async (wait, limit) => {
      const waitWithQuorum: Wait = (holds) => wait(() => strategy.hasQuorum && holds());
      let hasHandedOff = false;
      if (strategy.session !== 0) {
        const durability = strategy.checkState &&
          await awaitWriteBack(runtime, clock.now() + drainTimeoutMs / 2, limit);
        await this.#handOff(permanent, wait);
        hasHandedOff = !limit.aborted;
        await this.#finishWork(wait, workDeadlineMs);
        if (durability !== undefined) {
          await this.#finishWriteBack(durability, workDeadlineMs, limit);
        }
      } else await this.#drainRequests(wait, workDeadlineMs);
      this.servesCalls = false;
      if (strategy.session !== 0 && strategy.hasQuorum) {
        const untilMs = clock.now() + strategy.leaseMs;
        await wait(() => canCommit(strategy) && requests.size > 0 && clock.now() < untilMs);
      }
      if (runtime.backupFile !== undefined) {
        await saveFinalBackup(runtime, runtime.backupFile, {
          peers: this.#peers,
          report: (progress) => this.#progress = progress,
          handOff: () => this.#withDeadline(signal, (wait) => this.#handOff(permanent, wait)),
          signal,
        });
      }
      if (strategy.session !== 0 && strategy.hasQuorum && !limit.aborted) {
        await stopLeading(runtime, permanent, waitWithQuorum);
      }
      if (runtime.failure !== undefined) return;
      if (limit.aborted && !signal?.aborted) {
        const cause = (hasHandedOff && describeWork(runtime)) || describeHandoff(runtime);
        logger.warn(`closed after drainTimeoutMs (${drainTimeoutMs / 1_000} s): ${cause}`);
      }
      const drained = [...runtime.drains].map(async (drain) => await drain(limit));
      await abortable(Promise.allSettled(drained), limit).catch(() => {});
    });
  }

  async #withDeadline(
    signal: AbortSignal | undefined,
    act: (wait: Wait, limit: AbortSignal) => Promise<void>,
  ): Promise<void> {
    const { clock, options, watchers } = this.#runtime;
    const limit = new AbortController();
    const stop = () => limit.abort(signal?.reason);
    signal?.addEventListener("abort", stop, { once: true });
    if (signal?.aborted) stop();
    const cancel = clock.setTimer(options.drainTimeoutMs, stop);
    const unsubscribe = watchers.subscribe(() => {}, stop); // they end when the member fails
    try {
      await act(async (condition) => {
        while (!limit.signal.aborted && condition()) await pause(clock, POLL_MS);
      }, limit.signal);
    } finally {
      cancel();
      unsubscribe();
      signal?.removeEventListener("abort", stop);
    }
  }

  /** Clients move first, while this member still relays their calls and messages. */
  async #handOff(permanent: boolean, wait: Wait): Promise<void> {
    const { followers } = this.#runtime.clients;
    if (followers.areMoving) await wait(() => followers.areMoving);
    await handOffPartitions(this.#runtime, permanent, wait, () => this.#awaitsSuccessor());
  }

  /** Checks again, since the handoff and the application's work may have taken long. */
  async #finishWriteBack(
    before: Durability,
    deadlineMs: number,
    limit: AbortSignal,
  ): Promise<void> {
    const runtime = this.#runtime;
    const { strategy, data, clock, logger } = runtime;
    const isFailing = () => strategy.stalled || data.database?.writer.loop.failure !== undefined;
    const after = before === "unknown" && isFailing()
      ? before
      : await awaitWriteBack(runtime, deadlineMs, limit);
    const durability = after === "unknown" ? before : after;
    if (durability === "lost") {
      logger.error(
        "closing before all that the database has lost is written back: keep other members running, or raise 'drainTimeoutMs'",
      );
    } else if (durability === "unknown" && (isFailing() || clock.now() >= deadlineMs)) {
      logger.warn(
        "closing without confirmation that the database still has this cluster: if it was restored or emptied, keep other members running",
      );
    }
  }

  #awaitsSuccessor(): boolean {
    const runtime = this.#runtime;
    const { clock, logger, coordination } = runtime;
    if (this.#hasGivenUp || backendOf(coordination)!.hasConsensus === false) return false;
    const successors = expectedSuccessors(runtime, this.#peers, this.#cause);
    const nowMs = clock.now();
    if (successors.length === 0) return nowMs < this.#discoveryDeadlineMs;
    if (nowMs >= this.#successorDeadlineMs) {
      this.#hasGivenUp = true;
      const partitions = lastReplicaCount(runtime);
      if (partitions > 0) {
        logger.error(
          "no successor took over the last replicas in time, so data that is not on disk is lost: stop old members only when the new ones are ready, or raise 'drainTimeoutMs'",
          { partitions, successors },
        );
      }
    } else if (nowMs >= (this.#warnAtMs ??= nowMs + WARN_AFTER_MS)) {
      this.#warnAtMs = Infinity;
      logger.warn("waiting for a successor to take over this member's data or vote", {
        successors,
        timeoutMs: Math.round(this.#successorDeadlineMs - nowMs),
      });
    }
    return !this.#hasGivenUp;
  }

  /** @param deadlineMs Work that hangs delays the later stages only until then. */
  async #finishWork(wait: Wait, deadlineMs: number): Promise<void> {
    const { shutdown, leaderships, strategy, clock } = this.#runtime;
    const waitWhileServing: Wait = (holds) =>
      wait(() => (strategy.hasQuorum || strategy.holdsLease) && holds());
    const waitInTime: Wait = (holds) => waitWhileServing(() => clock.now() < deadlineMs && holds());
    const hasCallbacks = () =>
      shutdown.isRunning("callbacks") || leaderships.isRunning("application");
    shutdown.stop("callbacks");
    leaderships.stop("application");
    // Callbacks go first, as `drain` may stop the server that they need. One that hangs gets half the time.
    const halfwayMs = (clock.now() + deadlineMs) / 2;
    await waitWhileServing(() => hasCallbacks() && clock.now() < halfwayMs);
    await this.#drainRequests(wait, deadlineMs);
    await waitInTime(hasCallbacks);
    shutdown.stop("quiet");
    await waitInTime(() => shutdown.isRunning("quiet"));
    shutdown.stop("locks");
    await waitInTime(() => shutdown.isRunning("locks"));
    this.#progress = "handlers";
    await waitInTime(() => this.#servesPeer(["working"]));
    shutdown.stop("handlers");
    leaderships.stop("objects");
    await waitInTime(() => shutdown.isRunning("handlers"));
    this.#progress = "objects";
    await waitInTime(() => this.#servesPeer(["working", "handlers"]));
    shutdown.stop("objects");
    await waitWhileServing(() => leaderships.isRunning("objects"));
    shutdown.stop("lastLocks");
    await waitWhileServing(() => hasCallbacks() || shutdown.isRunning("lastLocks"));
    this.#progress = "done";
    await waitInTime(() => this.#servesPeer(["working", "handlers", "objects"]));
  }

  async #drainRequests(wait: Wait, deadlineMs: number): Promise<void> {
    const runtime = this.#runtime;
    if (this.#requests.isPending) {
      runtime.isShutdownPending = true;
      runtime.watchers.changedSoon();
      const beginMs = runtime.clock.now() + SOCKETS_CLOSE_MS;
      await wait(() => runtime.clock.now() < beginMs || runtime.shutdown.isRunning("closeFrames"));
    }
    this.#requests.begin({
      get needsServer() {
        return isNeededByPeers(runtime);
      },
    });
    await wait(() => this.#requests.isPending && runtime.clock.now() < deadlineMs);
    if (!this.#requests.isPending || runtime.clock.now() < deadlineMs) return;
    runtime.logger.warn(
      "closing before the 'drain' callback has ended, or while listen() has requests: end long requests and streams sooner, or raise 'drainTimeoutMs'",
    );
  }

  /** When all members stop together, the work of each needs the partitions and votes of the others. */
  #servesPeer(statuses: readonly PeerStatus[]): boolean {
    const { state, local, coordination } = this.#runtime;
    if (backendOf(coordination)!.hasConsensus === false) return false;
    if (stayingMembers(this.#runtime).some(({ weight }) => weight > 0)) return false;
    return state.members.filter(({ id, session }) => id !== local.member && session !== undefined)
      .map(({ addr }) => this.#peers.statusOf(addr))
      .some((status) => status === undefined || statuses.includes(status));
  }
}

function isNeededByPeers(runtime: MemberRuntime): boolean {
  const { state: { members, partitions }, strategy: { member, votes } } = runtime;
  return members.some(({ id, session }) => id !== member && session !== undefined) &&
    (votes?.awaitsHandoff || votes?.isNeeded || stayingMembers(runtime).length === 0 ||
      partitions.some(({ leader }) => leader?.member === member));
}

/** Releases the leaderships that no member took over, so that their services can save their state. */
async function stopLeading(runtime: MemberRuntime, permanent: boolean, wait: Wait): Promise<void> {
  const { strategy, leaderships } = runtime;
  const tokens = runtime.state.partitions.map((_, id) => leaderships.epochOf(id));
  const leads = () =>
    tokens.some((one, id) => one !== undefined && one === leaderships.epochOf(id));
  if (!leads()) return;
  strategy.propose(leaveCommand(runtime, { permanent, movesReplicas: false })).catch(() => {});
  leaderships.releaseAll();
  await Promise.resolve(); // without work under them they are released at once
  await wait(leads);
}

function describeWork({ shutdown, leaderships }: MemberRuntime): string | undefined {
  if (shutdown.isRunning("callbacks") || leaderships.isRunning("application")) {
    return "a job, task, singleton or hook had not ended";
  }
  return shutdown.isRunning("lastLocks") ? "a lock had not been released" : undefined;
}

function describeHandoff({ state, strategy: { member } }: MemberRuntime): string {
  const { length } = state.partitions.filter(({ hasData, inSync }) =>
    hasData === true && inSync.length === 1 && inSync[0]!.member === member
  );
  return length === 0
    ? "a hook had not ended, or the others had not taken over everything"
    : `${length} partition${length === 1 ? "" : "s"} had no second replica yet`;
}
