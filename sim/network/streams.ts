import type { Address, MessageReader } from "../../gossip/strategy.ts";
import type { Prng } from "../../kit/pure/prng.ts";
import { between } from "../draw.ts";
import type { Network } from "./network.ts";
import type { Message } from "../observation.ts";
import type { Simulation } from "../simulation.ts";

/** Retransmission timeout of the streams' transport, microseconds; doubles with each loss. */
const RETRANSMIT_US = 200_000;
/** Number of losses after which a chunk is abandoned. */
const MAX_RETRANSMITS = 6;

/** A process that opens and accepts exchanges. */
export interface StreamEndpoint {
  /** See `ProcessInfo.slot`. */
  readonly slot: number;
  /** Whether the process is running. */
  readonly phase: "running" | "leaving" | "ended";
  /** Accepts an exchange and returns the reader for its request, or `undefined` to refuse it. */
  accept(exchange: SimulatedExchange): MessageReader | undefined;
  /** Called with the complete request. */
  request(exchange: SimulatedExchange, bytes: Uint8Array): void;
  /** Called when the stream fails during the request. */
  broken(exchange: SimulatedExchange): void;
}

/** Options of {@link SimulatedExchange}. */
export interface SimulatedExchangeOptions {
  readonly simulation: Simulation;
  readonly network: Network;
  readonly random: Prng;
  /** The initiator. */
  readonly from: StreamEndpoint & Message["from"];
  readonly to: Address;
  readonly bytes: Uint8Array;
  /** Reads the response. */
  readonly reader: MessageReader;
  /** Looks up the listener. */
  readonly listener: (address: Address) => StreamEndpoint | undefined;
  /** Called with the complete response. */
  readonly responded: (bytes: Uint8Array) => void;
  /** Called when the exchange fails. The initiator handles timeouts itself. */
  readonly failed: (reason: string) => void;
}

/**
 * A stream that carries one request and one response in ordered chunks. It can be refused, be reset
 * midway, or hang until the initiator times out.
 */
export class SimulatedExchange {
  readonly #options: SimulatedExchangeOptions;
  #acceptor: StreamEndpoint | undefined;
  #openerGone = false;
  #acceptorGone = false;

  /** Starts connecting. */
  constructor(options: SimulatedExchangeOptions) {
    this.#options = options;
    const { network, to, from } = options;
    const there = network.slotOf(to);
    this.#travel(from.slot, there, 0, () => {
      const acceptor = options.listener(to);
      if (acceptor === undefined) {
        return this.#travel(there, from.slot, 0, () => this.#fail("refused"));
      }
      this.#travel(there, from.slot, 0, () => this.#carryRequest(acceptor));
    });
  }

  /** Resets the initiator's end. */
  abandon(): void {
    this.#openerGone = true;
  }

  /** Whether the acceptor already knows that a response cannot be delivered. */
  get abandoned(): boolean {
    return this.#openerGone;
  }

  /** Sends the response, and returns whether the network accepted it. */
  respond(bytes: Uint8Array): boolean {
    const { from } = this.#options;
    if (this.#openerGone || this.#acceptorGone || this.#acceptor === undefined) return false;
    this.#acceptorGone = true;
    this.#carry(this.#acceptor.slot, from.slot, bytes, {
      reader: this.#options.reader,
      whole: (message) => {
        if (!this.#openerGone) this.#options.responded(message);
      },
      broken: (reason) => this.#fail(reason),
    });
    return true;
  }

  /** Closes the acceptor's end, even if the response is missing or incomplete. */
  hangUp(): void {
    if (this.#acceptorGone || this.#acceptor === undefined) return;
    this.#acceptorGone = true;
    this.#travel(this.#acceptor.slot, this.#options.from.slot, 0, () => {
      this.#fail("closed without a response");
    });
  }

  #carryRequest(acceptor: StreamEndpoint): void {
    const { from, bytes } = this.#options;
    if (this.#openerGone || acceptor.phase === "ended") return;
    const reader = acceptor.accept(this);
    if (reader === undefined) {
      return this.#travel(acceptor.slot, from.slot, 0, () => this.#fail("reset"));
    }
    this.#acceptor = acceptor;
    this.#carry(from.slot, acceptor.slot, bytes, {
      reader,
      whole: (message) => {
        if (!this.#acceptorGone) acceptor.request(this, message);
      },
      broken: (reason) => {
        if (this.#acceptorGone) return;
        this.#acceptorGone = true;
        acceptor.broken(this);
        this.#travel(acceptor.slot, from.slot, 0, () => this.#fail(reason));
      },
    });
  }

  // Splits bytes into chunks that arrive in order.
  #carry(
    from: number,
    to: number,
    bytes: Uint8Array,
    end: {
      readonly reader: MessageReader;
      readonly whole: (bytes: Uint8Array) => void;
      readonly broken: (reason: string) => void;
    },
  ): void {
    const { network, random } = this.#options;
    const { resets } = network.conditions.linkEffect(from, to, 0);
    const cutAt = resets > 0 && random() < resets ? between(random, 0, bytes.length) : Infinity;
    const first = between(random, 1, bytes.length);
    const sendChunk = (begin: number, stop: number): void => {
      const until = Math.min(stop, cutAt);
      this.#travel(from, to, until - begin, () => {
        let whole: boolean;
        try {
          whole = end.reader.push(bytes.subarray(begin, until));
        } catch (error) {
          return end.broken(error instanceof Error ? error.message : String(error));
        }
        // Deliver outside the try block, so that an invariant violation propagates.
        if (whole) return end.whole(end.reader.bytes);
        if (until < stop) end.broken("reset in mid-stream");
        else if (stop < bytes.length) sendChunk(stop, bytes.length);
        else end.broken("the stream ended before the message was complete");
      });
    };
    sendChunk(0, first);
  }

  #fail(reason: string): void {
    if (!this.#openerGone) this.#options.failed(reason);
  }

  // Packet loss delays a chunk, and a network partition drops it.
  #travel(from: number, to: number, bytes: number, arrive: () => void): void {
    const { simulation, network, random } = this.#options;
    const linkEffect = network.conditions.linkEffect(from, to, bytes);
    if (linkEffect.cut) return;
    let delayUs = network.latencyUs() + linkEffect.delayUs;
    for (let lost = 0; linkEffect.loss > 0 && random() < linkEffect.loss; lost++) {
      if (lost === MAX_RETRANSMITS) return;
      delayUs += RETRANSMIT_US * 2 ** lost;
    }
    simulation.at(simulation.now + Math.max(delayUs, linkEffect.heldUs), arrive);
  }
}
