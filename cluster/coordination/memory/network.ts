/**
 * A network in virtual time. Connections have latency, stall during network partitions and end with
 * their processes.
 *
 * It is separate from `memoryNetwork()`, which delivers at once and has real-time deadlines, packets,
 * framing and back-pressure. Here every delivery is a scheduled event of a process that can be paused
 * or killed, so that a seed replays exactly. The two share `Inbox` and `handOver`.
 *
 * @module
 */
import type { Prng } from "../../../kit/pure/prng.ts";
import { handOver } from "../../../transport/conn/hand_over.ts";
import {
  type Conn,
  type DialOptions,
  type Transport,
  type TransportHandlers,
  type TransportStats,
  UnreachableError,
} from "../../../transport/transport.ts";
import { RESET_AFTER_MS, SimConn } from "./conn.ts";
import type { SimProcess } from "./process.ts";
import type { VirtualTime } from "./virtual_time.ts";
import { counters } from "../../../transport/_counters.ts";

/** TCP's initial retransmission timeout, which doubles with each attempt. */
const SYN_RETRY_MS = 1_000;
const DISCONNECTED = "The process has no network";

/** Connects simulated processes. */
export class SimNetwork {
  readonly time: VirtualTime;
  readonly #random: Prng;
  readonly places: Map<string, SimTransport> = new Map();
  readonly conns: Set<SimConn> = new Set();
  /** Whether bytes reach an address from another one. */
  reaches: (from: string, to: string) => boolean = () => true;
  /** Called before each write. */
  onWrite: ((conn: SimConn, bytes: Uint8Array) => void) | undefined;
  /** One-way latency. */
  latencyMs: () => number;
  /** How late a closed port is reported, as on Windows. */
  refusalDelayMs: number = 0;

  constructor(time: VirtualTime, random: Prng) {
    this.time = time;
    this.#random = random;
    this.latencyMs = () => 0.1 + this.#random() * 0.4;
  }

  /** Binds a process to an address. @throws {Error} When the address is taken. */
  transport(addr: string, process: SimProcess): SimTransport {
    if (this.places.has(addr)) {
      throw new Error(`Cannot listen as ${addr} must be free: another process has it`);
    }
    const transport = new SimTransport(this, addr, process);
    this.places.set(addr, transport);
    return transport;
  }

  /** Ends a process at an address: its port is closed, and the others' connections to it are reset. */
  kill(addr: string): void {
    this.places.get(addr)?.process.kill();
    this.disconnect(addr);
  }

  /** Looks like {@link kill} to the others, but the process keeps its timers. */
  disconnect(addr: string): void {
    const place = this.places.get(addr);
    if (place === undefined) return;
    place.isDisconnected = true;
    this.places.delete(addr);
    for (const conn of [...this.conns]) if (conn.place === place) conn.vanish();
  }

  /** Resumes stalled connections. Call it after changing `reaches`. */
  changed(): void {
    for (const conn of [...this.conns]) conn.resume();
  }
}

/** One process on the network. */
export class SimTransport implements Transport {
  readonly #network: SimNetwork;
  readonly addr: string;
  readonly process: SimProcess;
  handlers: TransportHandlers | undefined;
  /** Whether the network has dropped it. No dial of it succeeds from then on. */
  isDisconnected: boolean = false;
  #closed = false;

  constructor(network: SimNetwork, addr: string, process: SimProcess) {
    this.#network = network;
    this.addr = addr;
    this.process = process;
  }

  get stats(): TransportStats {
    return NO_STATS;
  }

  serve(handlers: TransportHandlers): void {
    if (this.handlers !== undefined) {
      throw new Error("Cannot serve as this transport is already serving");
    }
    this.handlers = handlers;
  }

  send(): void {} // clusters use only streams

  dial(to: string, { signal, timeoutMs = Infinity }: DialOptions = {}): Promise<Conn> {
    const { time } = this.#network;
    return new Promise((resolve, reject) => {
      const fail = (refused: boolean, message: string) =>
        settle(() => reject(Object.assign(new UnreachableError(to, message), { refused })));
      const abort = () => settle(() => reject(signal!.reason));
      let settled = false;
      const cancels: (() => void)[] = [];
      const settle = (act: () => void) => {
        if (settled) return;
        settled = true;
        signal?.removeEventListener("abort", abort);
        for (const cancel of cancels) cancel();
        act();
      };
      if (this.#closed) return fail(false, "The transport is closed");
      if (this.isDisconnected && !this.process.dead) return fail(false, DISCONNECTED);
      if (signal?.aborted) return abort();
      signal?.addEventListener("abort", abort, { once: true });
      const limitMs = Math.min(timeoutMs, RESET_AFTER_MS);
      cancels.push(
        this.process.runAt(time.nowMs + limitMs, () => fail(false, `${to} did not answer`)),
      );
      const sendSyn = (retryMs: number) =>
        time.at(time.nowMs + this.#network.latencyMs(), () => {
          if (this.#network.reaches(this.addr, to) && this.#network.reaches(to, this.addr)) {
            return connect();
          }
          if (settled) return;
          cancels.push(
            this.process.runAt(time.nowMs + retryMs, () => {
              if (!settled && !this.#closed) sendSyn(2 * retryMs);
            }),
          );
        });
      const connect = () => {
        const place = this.#network.places.get(to);
        const back = time.nowMs + this.#network.latencyMs();
        if (place?.handlers === undefined) {
          const refuse = () => fail(true, `Connection refused by ${to}`);
          cancels.push(this.process.runAt(back + this.#network.refusalDelayMs, refuse));
          return;
        }
        const own = new SimConn(this.#network, this, to);
        const other = new SimConn(this.#network, place, this.addr);
        own.join(other);
        // The kernel accepts connections even for a paused process.
        place.process.run(() => {
          if (place.handlers === undefined) other.abort();
          else handOver(other, place.handlers);
        });
        this.process.runAt(back, () => {
          if (this.isDisconnected) fail(false, DISCONNECTED);
          if (settled) own.abort();
          else settle(() => resolve(own));
        });
        if (timeoutMs < Infinity) {
          this.process.runAt(time.nowMs + timeoutMs, () => own.abort());
        }
        signal?.addEventListener("abort", () => own.abort(), { once: true });
      };
      sendSyn(SYN_RETRY_MS);
    });
  }

  close(): Promise<void> {
    if (this.#closed) return Promise.resolve();
    this.#closed = true;
    this.handlers = undefined;
    if (this.#network.places.get(this.addr) === this) this.#network.places.delete(this.addr);
    for (const conn of [...this.#network.conns]) if (conn.place === this) conn.abort();
    return Promise.resolve();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

const NO_STATS: TransportStats = Object.freeze(counters());
