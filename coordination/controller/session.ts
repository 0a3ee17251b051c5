/**
 * A member's side of the controller protocol: join, session renewal, commands and departure.
 *
 * @module
 */
import { Calls } from "../../kit/calls.ts";
import { StoppedError } from "../../kit/stopped_error.ts";
import type { Command, Outcome } from "../core/commands.ts";
import { type Instant, Lease } from "../core/lease.ts";
import type { MemberId, State } from "../core/state.ts";
import { ClusterError } from "../errors.ts";
import type { StrategyOptions } from "../strategy.ts";
import type { ControllerLine } from "../raft/controller_client.ts";
import type { JoinQuestion } from "./messages.ts";
import { refusal, sendCommand } from "./send_command.ts";

/** A member's identity and the cluster that it belongs to. */
export interface Belongs {
  readonly member: MemberId;
  readonly state: State;
  /** A new object after each admission; `undefined` while it is not a member. */
  readonly group: { readonly cluster: string } | undefined;
  /** Called when a cluster has admitted the member. */
  enter(cluster: string): Promise<void>;
  /** Chooses an incarnation above the given one, which used the same name. */
  outlive(life: number): void;
  /** Called when the member was evicted from that cluster. */
  forget(cluster: string): Promise<void>;
}

type SessionOptions = StrategyOptions & { readonly leaseMs: number };
type Line = Pick<ControllerLine, "ask" | "askAt">;

/** The successive sessions of one process. */
export class Session {
  readonly #options: SessionOptions;
  readonly #belonging: Belongs;
  readonly #controller: Line;
  readonly #lease: Lease;
  readonly #started = Promise.withResolvers<void>();
  /** Random id of this process. */
  readonly start: string;
  /** Whether a membership transition is in progress. */
  #busy = false;
  #heardMs = -Infinity;
  /** Whether a caller may have observed an expired lease since the last renewal. */
  #lapsed = true;
  readonly #calls = new Calls();
  #givenUp = false;
  #closed = false;
  #cancelRenewal: () => void = () => {};

  constructor(options: SessionOptions, belonging: Belongs, controller: Line) {
    this.#options = options;
    this.#belonging = belonging;
    this.#controller = controller;
    this.start = Math.floor(options.random() * 2 ** 52).toString(36);
    this.#lease = new Lease(options.leaseMs);
    this.#started.promise.catch(() => {});
  }

  /** The session number, or 0 before the first session. */
  get number(): number {
    return this.#lease.session;
  }

  /** Whether the lease is valid now. */
  get holds(): boolean {
    if (this.#lease.holds(this.#now())) return true;
    this.#lease.lapsed();
    this.#lapsed = true;
    return false;
  }

  /** When the lease expires, on the monotonic clock. */
  get untilMs(): number {
    return this.#lease.untilMs;
  }

  /** When the last renewal that a controller answered was sent. */
  get heardMs(): number {
    return this.#heardMs;
  }

  /** Runs `prepare`, and resolves when the first session is open. */
  async open(prepare: () => Promise<void>, signal: AbortSignal | undefined): Promise<void> {
    const abort = () => this.#started.reject(signal!.reason);
    signal?.addEventListener("abort", abort, { once: true });
    if (signal?.aborted) abort();
    try {
      await prepare();
      this.renew();
      await this.#started.promise;
    } finally {
      signal?.removeEventListener("abort", abort);
    }
  }

  /** Rejects a pending `open()`. */
  refuse(error: Error): void {
    this.#started.reject(error);
  }

  /** Discards the session after a change of cluster. */
  forget(): void {
    this.#lease.forget();
    this.#heardMs = -Infinity;
    this.#options.sessionChanged();
  }

  /** Drops the lease and stops renewing. Must precede any message that lets another member lead. */
  giveUp(): void {
    this.#givenUp = true;
    this.#cancelRenewal();
    this.#lease.ended();
  }

  /** Asks the controller to end the abandoned session. @returns Whether it has ended. */
  async bye(returns: boolean): Promise<boolean> {
    const { member, state: { cluster } } = this.#belonging;
    const { session } = this.#lease;
    if (session === 0) return true;
    const answer = await this.#controller.ask({ type: "bye", cluster, member, session, returns });
    return answer?.type === "outcome";
  }

  /** Stops all requests. */
  close(): void {
    this.giveUp();
    this.#closed = true;
    this.#calls.stop();
    this.#started.reject(new StoppedError("start"));
  }

  /** Commits a command; see {@link sendCommand}. */
  send(command: Command, signal?: AbortSignal): Promise<Outcome> {
    return this.#calls.run(
      "change the cluster",
      signal ? { signal } : {},
      (scope) =>
        sendCommand(command, {
          ask: () =>
            this.#controller.ask({
              type: "command",
              cluster: this.#belonging.state.cluster,
              command,
            }),
          pause: () => this.#pause(this.#options.leaseMs / 20),
          clock: this.#options.clock,
          signal: scope,
        }),
    );
  }

  /** Runs one membership transition at a time. The strategy retries those that fail. */
  async once(change: () => Promise<void> | void): Promise<void> {
    if (this.#busy || this.#closed) return;
    this.#busy = true;
    try {
      await change();
    } catch (error) {
      // A system error code means that the directory is unusable, which `start()` must report.
      const { code } = error as { readonly code?: string };
      if (error instanceof ClusterError || code) this.#started.reject(error);
      this.#options.logger.warn("could not become a member; trying again", { error });
    } finally {
      this.#busy = false;
    }
  }

  /** Joins a cluster that has a quorum. */
  async join(addrs: readonly string[]): Promise<void> {
    const { leaseMs, name } = this.#options;
    let tries = [...addrs];
    for (let asked = 0; asked < 100 && tries.length > 0 && !this.#closed; asked++) {
      const answer = await this.#controller.askAt(tries.shift()!, {
        type: "join",
        ...this.#asker(),
      });
      if (this.#closed) return;
      switch (answer?.type) {
        case "joined":
          await this.#belonging.enter(answer.cluster);
          return this.renew();
        case "notController":
          if (answer.addr !== undefined) tries = [answer.addr, ...tries];
          break;
        case "older":
          this.#belonging.outlive(answer.life);
          tries = [...addrs];
          break;
        case "refused":
          throw refusal(answer, name);
        case "wait":
          await this.#pause(leaseMs / 10);
          tries = [...addrs];
          break;
      }
    }
  }

  /** Renews the session now and every quarter of a lease. */
  renew(): void {
    const { clock, leaseMs } = this.#options;
    const { group } = this.#belonging;
    this.#cancelRenewal();
    if (this.#givenUp || group === undefined) return;
    const isNew = this.#lease.session === 0; // startup waits for the first response
    this.#renewIn(isNew ? Math.min(leaseMs / 20, 250) : leaseMs / 4);
    if (!isNew && (!this.holds || clock.now() - this.#heardMs > leaseMs * 0.4)) {
      this.#lapsed = true;
      this.#options.sessionChanged();
    }
    void this.renewed(group);
  }

  /** Sends one renewal. */
  async renewed(group: { readonly cluster: string }): Promise<void> {
    const { sessionChanged, name } = this.#options;
    const asked = this.#now();
    const { cluster } = group;
    const answer = await this.#controller.ask({
      type: "renew",
      cluster,
      ...this.#asker(),
      start: this.start,
      ...((!this.holds || this.#lapsed) && { urgent: true }),
    });
    if (group !== this.#belonging.group || this.#givenUp || answer === undefined) return;
    if (answer.type !== "notController") this.#heardMs = asked.monotonicMs;
    else if (this.holds) this.#renewIn(this.#options.leaseMs / 20); // keep the lease across an election
    if (answer.type === "session") {
      const isNews = !this.holds || this.#lapsed || answer.number !== this.number;
      this.#lapsed = false;
      this.#lease.renewed(answer.number, asked);
      if (isNews) sessionChanged();
      this.#started.resolve();
    } else if (answer.type === "gone") void this.once(() => this.#belonging.forget(cluster));
    else if (answer.type === "refused") this.#started.reject(refusal(answer, name));
  }

  #renewIn(ms: number): void {
    this.#cancelRenewal();
    this.#cancelRenewal = this.#options.clock.setTimer(ms, () => this.renew());
  }

  #asker(): Omit<JoinQuestion, "type"> {
    const { profile, leaseMs, partitions, hash } = this.#options;
    return {
      member: this.#belonging.member,
      profile: { ...profile(), leaseMs },
      ...(partitions !== undefined && { partitions }),
      ...(hash !== undefined && { hash }),
    };
  }

  #now(): Instant {
    const { clock, wallMs } = this.#options;
    return { monotonicMs: clock.now(), wallMs: wallMs() };
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#options.clock.setTimer(Math.min(ms, 250), resolve));
  }
}
