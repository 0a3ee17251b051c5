import type {
  Address,
  GossipCore,
  GossipEffect,
  GossipInput,
  MessageReader,
} from "../../gossip/strategy.ts";
import type { Prng } from "../../kit/pure/prng.ts";
import type { Clock } from "../../kit/clock.ts";
import type { Hub } from "../hub.ts";
import type { Network } from "../network/network.ts";
import type { ProcessInfo } from "../observation.ts";
import type { Simulation } from "../simulation.ts";
import { SimulatedExchange, type StreamEndpoint } from "../network/streams.ts";
import type { EventLoop } from "./event_loop.ts";

/** These limits match `NodeLimits`. */
const MAX_ACCEPTED = 128;
const REQUEST_TIMEOUT_MS = 2_000;

interface Open {
  readonly exchange: SimulatedExchange;
  readonly cancel: () => void;
}

export interface ProcessExchangesOptions {
  readonly simulation: Simulation;
  readonly network: Network;
  readonly hub: Hub;
  readonly random: Prng;
  readonly clock: Clock;
  readonly eventLoop: EventLoop;
  readonly core: GossipCore;
  readonly owner: StreamEndpoint & ProcessInfo;
  /** Returns the listener at an address. */
  readonly listener: (address: Address) => StreamEndpoint | undefined;
  /** Passes requests, responses and failures to the core. */
  readonly feed: (input: GossipInput) => void;
}

/** The outbound and inbound exchanges of a process, with the real driver's limits. */
export class ProcessExchanges {
  readonly #options: ProcessExchangesOptions;
  readonly #own = new Map<number, Open>();
  readonly #accepted = new Map<number, Open>();
  readonly #acceptedIds = new Map<SimulatedExchange, number>();
  #lastAccepted = 0;

  constructor(options: ProcessExchangesOptions) {
    this.#options = options;
  }

  /** Opens an outbound exchange. */
  open(effect: Extract<GossipEffect, { readonly type: "exchange" }>): void {
    const { simulation, network, hub, random, clock, core, owner, listener } = this.#options;
    const { exchange: id, to, bytes, timeoutMs } = effect;
    const fail = (reason: string): void =>
      this.#ended({ type: "exchangeFailed", exchange: id, reason }, "failed");
    simulation.trace.integer(owner.id);
    simulation.trace.bytes(bytes);
    hub.written({ from: owner, kind: "request", bytes });
    const cancel = clock.setTimer(timeoutMs, () => fail(`no reply within ${timeoutMs} ms`));
    const exchange = new SimulatedExchange({
      simulation,
      network,
      random,
      from: owner,
      to,
      bytes,
      reader: core.reader("response"),
      listener,
      responded: (reply) =>
        this.#ended({ type: "response", exchange: id, bytes: reply }, "response"),
      failed: fail,
    });
    this.#own.set(id, { exchange, cancel });
  }

  /** Responds to an inbound exchange. */
  reply(id: number, bytes: Uint8Array): void {
    const { simulation, hub, owner, eventLoop, feed } = this.#options;
    const exchange = this.forget(id);
    simulation.trace.integer(owner.id);
    simulation.trace.bytes(bytes);
    hub.written({ from: owner, kind: "response", bytes });
    const ok = exchange?.respond(bytes) ?? false;
    simulation.at(0, () => {
      eventLoop.arrival(() => feed({ type: "replied", exchange: id, ok }));
    });
  }

  /** Closes an inbound exchange. */
  hangUp(id: number): void {
    this.forget(id)?.hangUp();
  }

  /** See {@link StreamEndpoint.accept}. */
  accept(exchange: SimulatedExchange): MessageReader | undefined {
    if (this.#accepted.size >= MAX_ACCEPTED) return undefined;
    const { clock, core } = this.#options;
    const id = ++this.#lastAccepted;
    const cancel = clock.setTimer(REQUEST_TIMEOUT_MS, () => this.hangUp(id));
    this.#accepted.set(id, { exchange, cancel });
    this.#acceptedIds.set(exchange, id);
    return core.reader("request");
  }

  /** See {@link StreamEndpoint.request}. */
  request(exchange: SimulatedExchange, bytes: Uint8Array): void {
    const { eventLoop, feed } = this.#options;
    eventLoop.arrival(() => {
      const id = this.#acceptedIds.get(exchange);
      if (id === undefined) return;
      this.#accepted.get(id)!.cancel();
      feed({ type: "request", exchange: id, bytes });
    });
  }

  /** See {@link StreamEndpoint.broken}. */
  broken(exchange: SimulatedExchange): void {
    this.forget(this.#acceptedIds.get(exchange) ?? 0);
  }

  /** Stops tracking an inbound exchange and returns it. */
  forget(id: number): SimulatedExchange | undefined {
    const accepted = this.#accepted.get(id);
    if (accepted === undefined) return undefined;
    accepted.cancel();
    this.#accepted.delete(id);
    this.#acceptedIds.delete(accepted.exchange);
    return accepted.exchange;
  }

  /** Closes all exchanges when the process exits. */
  end(): void {
    for (const { exchange } of this.#own.values()) exchange.abandon();
    for (const { exchange } of this.#accepted.values()) exchange.hangUp();
  }

  #ended(
    input: Extract<GossipInput, { readonly type: "response" | "exchangeFailed" }>,
    outcome: "response" | "failed",
  ): void {
    const { hub, owner, eventLoop, feed } = this.#options;
    eventLoop.arrival(() => {
      const own = this.#own.get(input.exchange);
      if (own === undefined) return;
      this.#own.delete(input.exchange);
      own.cancel();
      own.exchange.abandon();
      hub.exchanged(owner, outcome);
      feed(input);
    });
  }
}
