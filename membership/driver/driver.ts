/**
 * Connects a gossip core to a clock, a transport and an input queue.
 *
 * @module
 */
import { synchronous } from "../../kit/pure/synchronous.ts";
import { callGuarded } from "../../kit/guard.ts";
import { closeInTime } from "../../kit/scheduling/clock_waits.ts";
import type {
  Address,
  AddressFailure,
  GossipCore,
  GossipCounter,
  GossipEffect,
  GossipInput,
  Refusal,
  StrategyEvent,
} from "../../gossip/strategy.ts";
import type { Peer, PeerState } from "../../shard/peer.ts";
import type { Transport } from "../../transport/transport.ts";
import type { Clock } from "../../kit/clock.ts";
import { AcceptedExchanges } from "./accepted.ts";
import { DeadlineTimer, isStall } from "../../kit/scheduling/deadline_timer.ts";
import type { NameConflict } from "../view/events.ts";
import { exchange, Lingering } from "./exchanges.ts";
import { Streams } from "./streams.ts";
import type { StreamCounts } from "./streams.ts";
import { wordOf } from "../../kit/pure/words.ts";

/** Callbacks from a driver to its node. They must not throw. */
export interface DriverHost {
  /** The view changed. */
  peers(peers: readonly Peer[]): void;
  /** Two live nodes claim one name. */
  conflict(conflict: NameConflict): void;
  /** The core or the driver refused an input. */
  refused(refusal: Refusal): void;
  /** A protocol-specific event occurred. */
  event?(event: StrategyEvent): void;
  /** The core issued a warning. */
  warned?(subject: string, detail: string): void;
  /** The core incremented a counter. */
  counted(counter: GossipCounter, by: number): void;
  /** A timer fired this much too late. */
  lagged(latenessMs: number): void;
  /** The core or the transport violated its contract. The driver keeps running. */
  faulted(error: unknown): void;
}

/** Options of {@link Driver}. */
export interface DriverOptions {
  /** The protocol's core, which stays the same once the driver runs. */
  readonly core: { readonly current: GossipCore };
  /** The network. Owned by the driver from now on: closed with it. */
  readonly transport: Transport;
  readonly clock: Clock;
  readonly host: DriverHost;
  /** Timeout for reading an inbound request. @default {2000} */
  readonly requestTimeoutMs?: number;
  /** Maximum total duration of an inbound exchange. @default {10000} */
  readonly acceptedTimeoutMs?: number;
  /** Maximum open inbound exchanges; more are refused. @default {128} */
  readonly maxAcceptedExchanges?: number;
  /** Maximum packets queued while the core steps; more are dropped and counted. @default {1024} */
  readonly maxWaitingPackets?: number;
}

/** The driver's counters. */
export interface DriverStats extends StreamCounts {
  /** Packets dropped because the core was busy. Loss, as on the network. */
  readonly packetsDropped: number;
  /** Outbound exchanges started. */
  readonly exchangesOpened: number;
  /** Outbound exchanges that failed. */
  readonly exchangesFailed: number;
  /** Inbound exchanges accepted. */
  readonly exchangesAccepted: number;
  /** Inbound exchanges that were refused or failed. */
  readonly exchangesRefused: number;
  /** Timers that fired more than 20 ms late: the event loop was blocked. */
  readonly lateTimers: number;
  /** The largest timer delay, in milliseconds. */
  readonly worstTimerLatenessMs: number;
}

/** A core's `failed` effect, as an error. */
export class OperationError extends Error {
  /** For `switch` across realms. */
  override readonly name = "OperationError";
  /** The cause of the failure. */
  readonly reason: "unreachable" | "illegalState" | "timeout";
  /** For a join, the failure of each address, if the protocol reports it. */
  readonly failures: readonly AddressFailure[] | undefined;
  /** For a leave, the number of peers tried, if the protocol reports it. */
  readonly attempted: number | undefined;
  /** Creates the error from the effect. */
  constructor(
    { cause, error, failures, attempted }: GossipEffect & { type: "failed" },
    sendFailure?: ErrorOptions,
  ) {
    const why = sendFailure ? `; the transport's send() failed: ${wordOf(sendFailure.cause)}` : "";
    super(error + why, sendFailure);
    this.reason = cause;
    this.failures = failures;
    this.attempted = attempted;
  }
}

/** The result of an operation. */
export interface Outcome {
  /** For a join, the number of addresses that responded. */
  readonly count: number;
  /** For a join, the nodes that responded, if the protocol reports them. */
  readonly names?: readonly string[];
}

interface Operation {
  readonly resolve: (outcome: Outcome) => void;
  readonly reject: (error: unknown) => void;
  /** The last error of the transport's `send` since the operation began. */
  sendFailure?: ErrorOptions;
}

/**
 * Runs one core: processes inputs serially, performs effects in order and keeps one timer.
 *
 * `step` is never re-entered. Inputs that an effect causes synchronously, such as an in-memory
 * packet or an observer's state change, are queued until the preceding effects are done.
 */
export class Driver {
  readonly #core: DriverOptions["core"];
  readonly #transport: Transport;
  readonly #clock: Clock;
  readonly #host: DriverHost;
  readonly #maxWaitingPackets: number;
  readonly #timer: DeadlineTimer;
  readonly #accepted: AcceptedExchanges;
  readonly #lingering: Lingering;
  readonly #streams = new Streams();

  #state: "created" | "running" | "closed" = "created";
  #reason = new Error("Cannot begin an operation as the driver is not running");
  #inbox: GossipInput[] = [];
  #waitingPackets = 0;
  #stepping = false;

  readonly #operations = new Map<number, Operation>();
  #lastOperation = 0;
  readonly #opened = new Set<AbortController>();
  readonly #tasks = new Set<Promise<void>>();
  readonly #counts = {
    packetsDropped: 0,
    exchangesOpened: 0,
    exchangesFailed: 0,
    exchangesRefused: 0,
    lateTimers: 0,
    worstTimerLatenessMs: 0,
  };

  constructor(options: DriverOptions) {
    this.#core = options.core;
    this.#transport = options.transport;
    this.#clock = options.clock;
    this.#host = options.host;
    this.#maxWaitingPackets = options.maxWaitingPackets ?? 1_024;
    this.#timer = new DeadlineTimer({
      clock: options.clock,
      expired: () => this.#feed({ type: "timeout" }),
      fired: (latenessMs) => this.#fired(latenessMs),
    });
    this.#lingering = new Lingering(options.clock);
    this.#accepted = new AcceptedExchanges({
      clock: options.clock,
      streams: this.#streams,
      lingering: this.#lingering,
      requestTimeoutMs: options.requestTimeoutMs ?? 2_000,
      acceptedTimeoutMs: options.acceptedTimeoutMs ?? 10_000,
      maxAcceptedExchanges: options.maxAcceptedExchanges ?? 128,
      reader: () => synchronous(this.#core.current.reader("request"), "reader()"),
      request: (exchange, bytes) => this.#feed({ type: "request", exchange, bytes }),
      replied: (exchange, ok) => this.#feed({ type: "replied", exchange, ok }),
      refused: (reason, error) => this.#refuse(reason, error),
      track: (task) => this.#track(task),
    });
  }

  /** Counts since creation. */
  get stats(): DriverStats {
    return Object.freeze({
      ...this.#counts,
      ...this.#streams.counts,
      exchangesAccepted: this.#accepted.count,
    });
  }

  /** Whether it was started, and not closed. */
  get running(): boolean {
    return this.#state === "running";
  }

  /** Starts serving and arms the timer. Idempotent. @throws {Error} When the transport cannot serve; nothing changed. */
  run(): void {
    if (this.#state !== "created") return;
    this.#transport.serve({
      packet: (bytes) => this.#feed({ type: "packet", bytes }),
      connection: (conn) => {
        if (this.#state === "running") this.#accepted.accept(conn);
        else conn.abort();
      },
    });
    this.#state = "running";
    this.#feed({ type: "timeout" }); // the first step emits the initial effects
  }

  /** Steps the core after a call that made it due. */
  wake(): void {
    this.#feed({ type: "timeout" });
  }

  /** Joins through `addresses`. @throws {OperationError} When none responds. */
  join(addresses: readonly Address[]): Promise<Outcome> {
    return this.#operate((operation) => ({ type: "join", operation, addresses }));
  }

  /** Changes state; resolves once the update is broadcast. @throws {OperationError} When the change is illegal, or times out. */
  changeState(state: PeerState, fingerprint?: number): Promise<Outcome> {
    const change = { state, ...(fingerprint !== undefined && { fingerprint }) };
    return this.#operate((operation) => ({ type: "changeState", operation, ...change }));
  }

  /** Broadcasts a leave message. @throws {OperationError} When no peer was notified in time. */
  leave(): Promise<Outcome> {
    return this.#operate((operation) => ({ type: "leave", operation }));
  }

  /** Stops: pending operations fail with `reason`, exchanges are reset, the transport is closed. Call once. */
  async close(reason: Error): Promise<void> {
    this.#state = "closed";
    this.#reason = reason;
    this.#timer.cancel();
    this.#inbox = [];
    for (const operation of this.#operations.values()) operation.reject(reason);
    this.#operations.clear();
    for (const abort of this.#opened) abort.abort(reason);
    this.#accepted.abort(reason);
    this.#lingering.abort();
    try {
      await closeInTime(this.#clock, "transport", this.#transport);
    } finally {
      while (this.#tasks.size > 0) await Promise.all(this.#tasks); // a finishing exchange adds a close task
    }
  }

  #operate(input: (operation: number) => GossipInput): Promise<Outcome> {
    if (this.#state !== "running") return Promise.reject(this.#reason);
    const operation = ++this.#lastOperation;
    return new Promise((resolve, reject) => {
      this.#operations.set(operation, { resolve, reject });
      this.#feed(input(operation));
    });
  }

  #feed(input: GossipInput): void {
    if (this.#state !== "running") return;
    if (input.type === "packet") {
      if (this.#waitingPackets >= this.#maxWaitingPackets) {
        this.#counts.packetsDropped += 1;
        return;
      }
      this.#waitingPackets += 1;
    }
    this.#inbox.push(input);
    if (!this.#stepping) this.#drain();
  }

  #drain(): void {
    this.#stepping = true;
    for (let next = 0; next < this.#inbox.length; next++) {
      const input = this.#inbox[next]!;
      if (input.type === "packet") this.#waitingPackets -= 1;
      this.#step(input);
    }
    this.#inbox = [];
    this.#stepping = false;
    if (this.#state === "running") this.#timer.arm(this.#core.current.deadline);
  }

  #step(input: GossipInput): void {
    let effects: readonly GossipEffect[];
    try {
      effects = synchronous(this.#core.current.step(input, this.#clock.now()), "step()");
      if (!Array.isArray(effects)) throw new TypeError("'step' must return an array of effects");
    } catch (error) {
      this.#host.faulted(error);
      if ("operation" in input) this.#takeOperation(input.operation)?.reject(error);
      if (input.type === "request") this.#accepted.hangUp(input.exchange);
      return;
    }
    for (const effect of effects) {
      if (this.#state !== "running") return; // an effect's listener closed the driver
      try {
        this.#perform(effect);
      } catch (error) {
        this.#host.faulted(error);
      }
    }
  }

  #perform(effect: GossipEffect): void {
    switch (effect.type) {
      case "send": {
        const { to, bytes, replaces } = effect;
        const options = replaces === undefined ? undefined : { replaces };
        callGuarded(() => this.#transport.send(to, bytes, options), this.#sendFailed);
        break;
      }
      case "exchange":
        this.#track(this.#exchange(effect));
        break;
      case "reply":
        this.#accepted.reply(effect.exchange, effect.bytes);
        break;
      case "hangUp":
        this.#accepted.hangUp(effect.exchange);
        break;
      case "peers":
        this.#host.peers(effect.peers);
        break;
      case "conflict":
        this.#host.conflict(effect);
        break;
      case "done":
        this.#takeOperation(effect.operation)?.resolve(effect);
        break;
      case "failed": {
        const operation = this.#takeOperation(effect.operation);
        const sendFailure = effect.cause === "timeout" ? operation?.sendFailure : undefined;
        operation?.reject(new OperationError(effect, sendFailure));
        break;
      }
      case "refused":
        this.#host.refused(effect.refusal);
        break;
      case "warning":
        this.#host.warned?.(effect.subject, effect.detail);
        break;
      case "event":
        this.#host.event?.(effect.event);
        break;
      case "counted":
        this.#host.counted(effect.counter, effect.by);
        break;
      default:
        effect satisfies never;
    }
  }

  readonly #sendFailed = (cause: unknown): void => {
    for (const operation of this.#operations.values()) operation.sendFailure = { cause };
    this.#host.faulted(cause);
  };

  #takeOperation(operation: number): Operation | undefined {
    const pending = this.#operations.get(operation);
    this.#operations.delete(operation);
    return pending;
  }

  #fired(latenessMs: number): void {
    this.#counts.worstTimerLatenessMs = Math.max(this.#counts.worstTimerLatenessMs, latenessMs);
    if (isStall(latenessMs)) this.#counts.lateTimers += 1;
    this.#host.lagged(latenessMs);
  }

  async #exchange(effect: GossipEffect & { type: "exchange" }): Promise<void> {
    const abort = new AbortController();
    this.#opened.add(abort);
    this.#counts.exchangesOpened += 1;
    let outcome: GossipInput;
    try {
      const bytes = await exchange({
        transport: this.#transport,
        streams: this.#streams,
        clock: this.#clock,
        to: effect.to,
        bytes: effect.bytes,
        reader: synchronous(this.#core.current.reader("response"), "reader()"),
        timeoutMs: effect.timeoutMs,
        abort,
        release: (conn) => this.#track(this.#lingering.close(conn)),
      });
      outcome = { type: "response", exchange: effect.exchange, bytes };
    } catch (error) {
      this.#counts.exchangesFailed += 1;
      outcome = { type: "exchangeFailed", exchange: effect.exchange, reason: wordOf(error) };
    }
    this.#opened.delete(abort);
    this.#feed(outcome);
  }

  #refuse(reason: string, error: unknown): void {
    if (this.#state !== "running") return;
    this.#counts.exchangesRefused += 1;
    this.#host.refused({ reason, detail: wordOf(error) });
  }

  #track(task: Promise<void>): void {
    const tracked = task.catch((error) => this.#host.faulted(error)).finally(() => {
      this.#tasks.delete(tracked);
    });
    this.#tasks.add(tracked);
  }
}
