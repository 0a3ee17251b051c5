/**
 * A member's side of the controller protocol: joining, commands and departure.
 *
 * @module
 */
import { Calls } from "../../../kit/calls.ts";
import { LogThrottle } from "../../../kit/logger.ts";
import { InvariantError } from "../../../kit/pure/assert.ts";
import { StoppedError } from "../../../kit/stopped_error.ts";
import { Pauses } from "../../../kit/scheduling/clock_waits.ts";
import type { Command, Ordered, Outcome } from "../core/commands.ts";
import { ADVERTISE_REMEDY } from "../core/health/address_checks.ts";
import { subjectsOf } from "../core/reducer/order.ts";
import { hasSessionEnded } from "../core/state.ts";
import { CALL_TIMEOUT_MS } from "../core/timing.ts";
import { ClusterError } from "../errors.ts";
import { DamageRepair } from "./damage_repair.ts";
import { isEarly } from "./messages.ts";
import { type SessionOptions, SessionRenewal } from "./renewal.ts";

const WARN_INTERVAL_MS = 30_000;
const NO_MAJORITY = `Cannot change the cluster as no majority answered within ${
  CALL_TIMEOUT_MS / 1_000
} s: see health.reasons`;

/** The membership of one process. */
export class MemberSession {
  readonly renewal: SessionRenewal;
  /** Whether the controller has refused the last join, as the cluster's level is still too low. */
  isJoinEarly: boolean = false;
  readonly #options: SessionOptions;
  readonly #repair: DamageRepair;
  readonly #started = Promise.withResolvers<void>();
  readonly #throttle = new LogThrottle(WARN_INTERVAL_MS);
  /** Whether a membership transition is in progress. */
  #busy = false;
  readonly #pauses = new Pauses();
  readonly #calls = new Calls();
  #closed = false;
  #hasWarned = false;
  #lastSequence = 0;

  constructor(options: SessionOptions) {
    this.#options = options;
    this.#started.promise.catch(() => {});
    const repair = this.#repair = new DamageRepair(options);
    const mayRenew = () => !repair.isPending && options.mayRenew?.() !== false;
    this.renewal = new SessionRenewal({ ...options, mayRenew }, (response, cluster) => {
      if (response.type === "gone") void this.transition(() => options.identity.forget(cluster));
      if (response.type === "refused") this.refuse(this.#refused(response));
      if (response.type === "wait") options.waits?.();
      if (response.type !== "session" || this.renewal.awaitsMigration) return;
      if (response.number !== this.renewal.forfeited) this.#started.resolve();
      else this.reportExit(response.number).catch(options.fail);
    });
  }

  /** Runs `prepare`, and resolves when the first session is open. */
  async open(prepare: () => Promise<void>, signal: AbortSignal | undefined): Promise<void> {
    const abort = () => this.#started.reject(signal!.reason);
    signal?.addEventListener("abort", abort, { once: true });
    if (signal?.aborted) abort();
    try {
      await prepare();
      if (this.#repair.isPending) await this.#repair.run(() => this.#pauseStart(signal));
      this.renewal.renew();
      await this.#started.promise;
    } finally {
      signal?.removeEventListener("abort", abort);
    }
  }

  async #pauseStart(signal: AbortSignal | undefined): Promise<void> {
    const { clock, timing } = this.#options;
    await Promise.race([this.#pauses.pause(clock, timing.checkMs), this.#started.promise]);
    signal?.throwIfAborted();
    if (this.#closed) throw new StoppedError("start");
  }

  /** Rejects a pending `open()`. */
  refuse(error: Error): void {
    this.#started.reject(error);
  }

  /** Abandons the session of a member that has failed. It then has no quorum, and so does not depart. */
  halt(): void {
    this.renewal.abandon();
    this.renewal.lastContactMs = -Infinity;
    this.#calls.stop();
  }

  /** Tells the controller that a session was forfeited, until it has ended or would have expired. */
  async reportExit(session: number): Promise<void> {
    const { identity, controller, clock, leaseMs, timing } = this.#options;
    const { cluster } = identity.state;
    const untilMs = clock.now() + leaseMs;
    while (!this.#closed && clock.now() < untilMs) {
      if (hasSessionEnded(identity.state, session)) return;
      // Not awaited: it may go to the process that has exited.
      controller.request({ type: "exited", cluster, session }).catch(this.#options.fail);
      await this.#pauses.pause(clock, timing.pollMs);
    }
  }

  /** Asks the controller to end the abandoned session. @returns Whether it has ended. */
  async depart(returns: boolean): Promise<boolean> {
    const { identity: { member, state: { cluster } }, controller } = this.#options;
    const { session } = this.renewal.lease;
    if (session === 0) return true;
    const request = { type: "depart", cluster, member, session, returns } as const;
    return (await controller.request(request))?.type === "outcome";
  }

  /** Stops all requests. */
  close(): void {
    this.renewal.abandon();
    this.#closed = true;
    this.#calls.stop();
    this.#pauses.end();
    this.#options.turns.close();
    this.#started.reject(new StoppedError("start"));
  }

  /**
   * Commits a command, retrying until its outcome is known.
   *
   * @throws {ClusterError} `noMajority`, only if the application awaits it; `malformed`.
   */
  send(given: Command, signal?: AbortSignal): Promise<Outcome> {
    const { identity, controller, clock, timing } = this.#options;
    const command = this.#withOrder(given);
    return this.#calls.run("change the cluster", signal ? { signal } : {}, async (scope) => {
      const untilMs = isUserCommand(command) ? clock.now() + CALL_TIMEOUT_MS : Infinity;
      do {
        scope.throwIfAborted();
        const { cluster } = identity.state;
        const response = await controller.request({ type: "command", cluster, command });
        if (response?.type === "outcome") return response.outcome;
        if (response?.type === "refused") {
          const { reason, detail } = response;
          throw new ClusterError(reason, `Cannot change the cluster as ${detail}`);
        }
        await this.#pauses.pause(clock, timing.retryMs);
      } while (clock.now() < untilMs);
      throw new ClusterError("noMajority", NO_MAJORITY, { outcome: "unknown" });
    });
  }

  #withOrder(command: Command): Command {
    if ((command as Ordered).order !== undefined || subjectsOf(command).length === 0) {
      return command;
    }
    return { ...command, order: [this.renewal.processId, ++this.#lastSequence] } as Command;
  }

  /** Runs one membership transition at a time. The strategy retries those that fail. */
  async transition(change: () => Promise<void> | void): Promise<void> {
    if (this.#busy || this.#closed) return;
    this.#busy = true;
    try {
      await change();
    } catch (error) {
      if (error instanceof InvariantError) return this.#options.fail(error);
      // A system error code means that the directory is unusable, which `start()` must report.
      const { code } = error as { readonly code?: string };
      if (error instanceof ClusterError || code) this.#started.reject(error);
      const heldBack = this.#throttle.pass(String(error), this.#options.clock.now());
      if (heldBack === undefined) return;
      this.#hasWarned = true;
      this.#options.logger.warn("could not become a member; trying again", { error, heldBack });
    } finally {
      this.#busy = false;
    }
  }

  /** Joins a cluster that has a quorum. */
  async join(addrs: readonly string[]): Promise<void> {
    const { identity, controller, clock, timing, oldPeers } = this.#options;
    if (this.#repair.isPending) return void (this.#repair.addrs = addrs);
    let tries = [...addrs];
    for (let attempts = 0; attempts < 100 && tries.length > 0 && !this.#closed; attempts++) {
      const renaming = identity.name.isProvisional && { mayRename: true } as const;
      const request = { type: "join", ...this.renewal.requester, ...renaming } as const;
      const response = await controller.requestAt(tries.shift()!, request);
      if (this.#closed) return;
      this.isJoinEarly = isEarly(response);
      if (this.isJoinEarly) {
        oldPeers.suspect();
        return await this.#pauses.pause(clock, timing.checkMs);
      }
      switch (response?.type) {
        case "joined":
          identity.name.keep();
          await identity.enter(response.cluster);
          if (this.#hasWarned) this.#options.logger.warn("has become a member");
          this.#hasWarned = false;
          return this.renewal.renew();
        case "notController":
          if (response.addr !== undefined) tries = [response.addr, ...tries];
          break;
        case "older":
          identity.advanceIncarnation(response.incarnation);
          tries = [...addrs];
          break;
        case "rename":
          identity.name.addSuffix();
          tries = [...addrs];
          break;
        case "refused":
          throw this.#refused(response);
        case "wait":
          await this.#pauses.pause(clock, timing.checkMs);
          tries = [...addrs];
          break;
      }
    }
  }

  /** A member that has started can report a refusal only in its health. */
  #refused({ reason, detail }: { readonly reason: string; readonly detail: string }): ClusterError {
    const { identity: { name }, profile } = this.#options;
    const remedy = detail === profile().addr
      ? `this one advertises that address too, so ${ADVERTISE_REMEDY}`
      : `give this one another name${profile().disk ? " and an empty directory" : ""}`;
    const message = reason === "nameTaken"
      ? `Cannot join as the name must be free: ${name.value} runs at ${detail}: ${remedy}`
      : `Cannot join as the settings must be the cluster's: ${detail}`;
    if (this.renewal.refusal !== message && !this.renewal.holdsLease) {
      this.renewal.refusal = message;
      this.#options.sessionChanged();
    }
    return new ClusterError(reason, message);
  }
}

function isUserCommand(command: Command): boolean {
  if (command.type === "assign") return command.pin !== undefined;
  if (command.type === "update") return command.profile.disk === undefined;
  return command.type === "set" || command.type === "pause" || command.type === "evict";
}
