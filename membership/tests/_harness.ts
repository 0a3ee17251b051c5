// @ts-nocheck: test code
/**
 * Shared fixtures: a scripted core and a recording transport.
 *
 * @module
 */
import type {
  GossipCore,
  GossipEffect,
  GossipInput,
  GossipStats,
  GossipStrategy,
  MessageReader,
} from "../../gossip/strategy.ts";
import type { Peer, PeerState } from "../../shard/peer.ts";
import { counters } from "../../transport/_counters.ts";
import { ConnResetError, UnreachableError } from "../../transport/transport.ts";
import type {
  Conn,
  DialOptions,
  SendOptions,
  Transport,
  TransportHandlers,
  TransportStats,
} from "../../transport/transport.ts";
import type { LogFields, Logger } from "../../kit/logger.ts";

const noStats: GossipStats = Object.freeze({
  lamportTime: 0,
  healthScore: 0,
  queuedBroadcasts: 0,
  alive: 1,
  suspect: 0,
  dead: 0,
  left: 0,
});

/** Messages of the scripted core: a length byte, then as many bytes. */
export class LengthReader implements MessageReader {
  #bytes = new Uint8Array(0);

  get bytes(): Uint8Array {
    return this.#bytes;
  }

  push(chunk: Uint8Array): boolean {
    this.#bytes = Uint8Array.from([...this.#bytes, ...chunk]);
    if (this.#bytes[0] === 255) throw new RangeError("Cannot read the message as it is too long");
    return this.#bytes.length > 0 && this.#bytes.length > this.#bytes[0]!;
  }
}

/** A core whose effects come from `script`. */
export class ScriptedCore implements GossipCore {
  deadline = Infinity;
  peers: readonly Peer[] = [];
  state: PeerState = "viewer";
  readonly stats = noStats;
  /** All inputs so far. */
  readonly inputs: GossipInput[] = [];
  /** The instants of the inputs. */
  readonly instants: number[] = [];
  /** Whether `step` is running, and whether it was ever re-entered. */
  stepping = false;
  reentered = false;
  script: (input: GossipInput, now: number) => readonly GossipEffect[];

  constructor(script: (input: GossipInput, now: number) => readonly GossipEffect[] = () => []) {
    this.script = script;
  }

  step(input: GossipInput, now: number): readonly GossipEffect[] {
    if (this.stepping) this.reentered = true;
    this.stepping = true;
    this.inputs.push(input);
    this.instants.push(now);
    try {
      const effects = this.script(input, now);
      for (const effect of effects) if (effect.type === "peers") this.peers = effect.peers;
      return effects;
    } finally {
      this.stepping = false;
    }
  }

  reader(_kind: "request" | "response"): MessageReader {
    return new LengthReader();
  }
}

/** A strategy that returns `core`. */
export function scripted(core: ScriptedCore): GossipStrategy {
  return { name: "scripted", create: () => core };
}

/** One end of a pipe in memory. */
export class PipeConn implements Conn {
  readonly remoteAddr: string;
  readonly #incoming: Uint8Array[] = [];
  #reading: { resolve: (bytes: Uint8Array | undefined) => void; reject: (e: unknown) => void }[] =
    [];
  #ended = false;
  #broken: unknown;
  peer!: PipeConn;
  /** Calls of `write`, `close`, `abort`, in order. */
  readonly calls: string[] = [];
  /** When set, writes wait for it. */
  room: Promise<void> | undefined;
  /** When set, `close` waits for it. */
  lingering: Promise<void> | undefined;
  readDeadlineMs: number | undefined;

  constructor(remoteAddr: string) {
    this.remoteAddr = remoteAddr;
  }

  read(): Promise<Uint8Array | undefined> {
    if (this.#broken !== undefined) return Promise.reject(this.#broken);
    const bytes = this.#incoming.shift();
    if (bytes !== undefined || this.#ended) return Promise.resolve(bytes);
    return new Promise((resolve, reject) => this.#reading.push({ resolve, reject }));
  }

  async write(bytes: Uint8Array): Promise<void> {
    this.calls.push("write");
    await this.room;
    if (this.#broken !== undefined) throw this.#broken;
    this.peer.#take(bytes);
  }

  setReadDeadline(afterMs: number | undefined): void {
    this.readDeadlineMs = afterMs;
  }

  async close(): Promise<void> {
    this.calls.push("close");
    this.peer.#take(undefined);
    await this.lingering;
  }

  abort(reason: unknown = new ConnResetError("The stream was reset")): void {
    this.calls.push("abort");
    this.#break(reason);
    this.peer.#break(new ConnResetError("The other end reset the stream"));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #take(bytes: Uint8Array | undefined): void {
    const reading = this.#reading.shift();
    if (reading !== undefined) reading.resolve(bytes);
    else if (bytes !== undefined) this.#incoming.push(bytes);
    if (bytes === undefined) this.#ended = true;
  }

  #break(reason: unknown): void {
    if (this.#broken !== undefined) return;
    this.#broken = reason;
    for (const { reject } of this.#reading.splice(0)) reject(reason);
  }
}

/** Two ends of one pipe. */
export function pipe(): readonly [PipeConn, PipeConn] {
  const near = new PipeConn("far:1");
  const far = new PipeConn("near:1");
  near.peer = far;
  far.peer = near;
  return [near, far];
}

/** A transport that records its calls. */
export class RecordingTransport implements Transport {
  handlers: TransportHandlers | undefined;
  /** `send a`, `dial b`, `close`, … in order. */
  readonly calls: string[] = [];
  readonly sent: { to: string; bytes: Uint8Array; options: SendOptions | undefined }[] = [];
  onSend: (to: string, bytes: Uint8Array) => void = () => {};
  onDial: (to: string, options: DialOptions | undefined) => Promise<Conn> = (to) =>
    Promise.reject(new UnreachableError(to, `No listener at ${to}`));
  closed = false;

  serve(handlers: TransportHandlers): void {
    this.calls.push("serve");
    this.handlers = handlers;
  }

  send(to: string, bytes: Uint8Array, options?: SendOptions): void {
    this.calls.push(`send ${to}`);
    this.sent.push({ to, bytes, options });
    this.onSend(to, bytes);
  }

  dial(to: string, options?: DialOptions): Promise<Conn> {
    this.calls.push(`dial ${to}`);
    return this.onDial(to, options);
  }

  get stats(): TransportStats {
    return { ...counters(), packetsSent: this.sent.length };
  }

  close(): Promise<void> {
    this.calls.push("close");
    this.closed = true;
    return Promise.resolve();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** A logger that keeps its lines, as `level message`. */
export function keptLog(): Logger & { readonly lines: string[]; readonly fields: LogFields[] } {
  const lines: string[] = [];
  const fields: LogFields[] = [];
  const line = (level: string) => (message: string, more: LogFields = {}) => {
    lines.push(`${level} ${message}`);
    fields.push(more);
  };
  return {
    lines,
    fields,
    debug: line("debug"),
    info: line("info"),
    warn: line("warn"),
    error: line("error"),
  };
}

/** A peer of the tests. */
export function peer(name: string, state: PeerState = "participant", self = false): Peer {
  return { name, addr: `10.0.0.${name.charCodeAt(0) - 96}:80`, self, state };
}
