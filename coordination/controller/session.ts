/**
 * What a member says to the controller, whatever puts the commands in order: it joins, renews its session, sends commands, and says goodbye.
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

/** To which cluster a member belongs, and as whom. */
export interface Belongs {
  readonly member: MemberId;
  readonly state: State;
  /** Another object each time that it was let in; `undefined`: it is out. */
  readonly group: { readonly cluster: string } | undefined;
  /** A cluster let it in. */
  enter(cluster: string): Promise<void>;
  /** Another life had the name: the next one must be later. */
  outlive(life: number): void;
  /** It is no member of that cluster any more. */
  forget(cluster: string): Promise<void>;
}

type SessionOptions = StrategyOptions & { readonly leaseMs: number };
type Line = Pick<ControllerLine, "ask" | "askAt">;

/** The sessions of one process, one after the other. */
export class Session {
  readonly #options: SessionOptions;
  readonly #belonging: Belongs;
  readonly #controller: Line;
  readonly #lease: Lease;
  readonly #started = Promise.withResolvers<void>();
  /** Names this process. */
  readonly start: string;
  /** Whether the own place is being changed. */
  #busy = false;
  #heardMs = -Infinity;
  /** Whether anybody may have seen that the session was in doubt, since the last renewal. */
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

  /** 0: none yet. */
  get number(): number {
    return this.#lease.session;
  }

  /** Whether it lives for certain. */
  get holds(): boolean {
    if (this.#lease.holds(this.#now())) return true;
    this.#lease.lapsed();
    this.#lapsed = true;
    return false;
  }

  /** Until when it does, on the monotonic clock. */
  get untilMs(): number {
    return this.#lease.untilMs;
  }

  /** When the last renewal that a controller answered was asked for. */
  get heardMs(): number {
    return this.#heardMs;
  }

  /** Prepares, and resolves with the first session. */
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

  /** Lets `open()` fail, if it still waits. */
  refuse(error: Error): void {
    this.#started.reject(error);
  }

  /** Another cluster, or none: what was known of the session is over. */
  forget(): void {
    this.#lease.forget();
    this.#heardMs = -Infinity;
    this.#options.sessionChanged();
  }

  /** Believes and renews no more: before anybody hears that another one may lead. */
  giveUp(): void {
    this.#givenUp = true;
    this.#cancelRenewal();
    this.#lease.ended();
  }

  /** Has the session that was given up ended. @returns Whether nothing is left of it. */
  async bye(returns: boolean): Promise<boolean> {
    const { member, state: { cluster } } = this.#belonging;
    const { session } = this.#lease;
    if (session === 0) return true;
    const answer = await this.#controller.ask({ type: "bye", cluster, member, session, returns });
    return answer?.type === "outcome";
  }

  /** Asks nothing any more. */
  close(): void {
    this.giveUp();
    this.#closed = true;
    this.#calls.stop();
    this.#started.reject(new StoppedError("start"));
  }

  /** Has a command committed; see {@link sendCommand}. */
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

  /** One change of the own place at a time. What fails is tried again when the strategy says so. */
  async once(change: () => Promise<void> | void): Promise<void> {
    if (this.#busy || this.#closed) return;
    this.#busy = true;
    try {
      await change();
    } catch (error) {
      // A code is the system's: the own directory cannot be used, and who starts must know.
      const { code } = error as { readonly code?: string };
      if (error instanceof ClusterError || code) this.#started.reject(error);
      this.#options.logger.warn("could not become a member; trying again", { error });
    } finally {
      this.#busy = false;
    }
  }

  /** Becomes a member of a cluster that works. */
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

  /** Says that it lives, now and each quarter of a lease. */
  renew(): void {
    const { clock, leaseMs } = this.#options;
    const { group } = this.#belonging;
    this.#cancelRenewal();
    if (this.#givenUp || group === undefined) return;
    const isNew = this.#lease.session === 0; // the first answer is waited for
    this.#renewIn(isNew ? Math.min(leaseMs / 20, 250) : leaseMs / 4);
    if (!isNew && (!this.holds || clock.now() - this.#heardMs > leaseMs * 0.4)) {
      this.#lapsed = true;
      this.#options.sessionChanged();
    }
    void this.renewed(group);
  }

  /** Says once that it lives. */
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
    else if (this.holds) this.#renewIn(this.#options.leaseMs / 20); // an election must not cost the belief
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
