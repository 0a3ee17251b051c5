/**
 * A scripted member: it sends given messages, records all that it receives, and acknowledges pings.
 *
 * @module
 */
import type {
  Ack,
  Alive,
  PacketMessage,
  PushNodeState,
  PushPull,
  StateMessage,
  StreamMessage,
} from "../../gossip/swim/messages.ts";
import { decodeStateMessage, encodeStateMessage } from "../../gossip/swim/wire/ckit.ts";
import { encodeMessage, PacketCodec, StreamCodec } from "../../gossip/swim/wire/mod.ts";
import { VERSIONS } from "../../gossip/swim/wire/versions.ts";
import { listen, type Listener } from "../../transport/server/listen.ts";
import { http2, type Http2Transport } from "../../transport/http2.ts";

/** A received message. */
export interface Received {
  /** Of `performance.now`. */
  readonly at: number;
  readonly message: PacketMessage;
  /** The state declaration in a user message. */
  readonly state: StateMessage | undefined;
}

/** Options of {@link RawNode.open}. */
export interface RawNodeOptions {
  readonly label: string;
  readonly port: number;
}

const timeoutMs = 5_000;
const loopback = Uint8Array.of(127, 0, 0, 1);

/** Joins a cluster under one name, and responds for any number of other names at its address. */
export class RawNode {
  /** Names whose pings stay unanswered. */
  readonly silent = new Set<string>();
  readonly #transport: Http2Transport;
  readonly #listener: Listener;
  readonly #packets: PacketCodec;
  readonly #streams: StreamCodec;
  readonly #received: Received[] = [];
  readonly #waiting = new Set<() => void>();

  private constructor(transport: Http2Transport, listener: Listener, label: string) {
    this.#transport = transport;
    this.#listener = listener;
    this.#packets = new PacketCodec({ label, random: Math.random });
    this.#streams = new StreamCodec({ label, random: Math.random });
  }

  /** Listens on a port of 127.0.0.1. */
  static async open({ label, port }: RawNodeOptions): Promise<RawNode> {
    const transport = http2();
    const listener = await listen({ fetch: transport.fetch, port });
    const node = new RawNode(transport, listener, label);
    transport.serve({
      packet: (bytes) => node.#receive(bytes),
      connection: (conn) => conn.abort(),
    });
    return node;
  }

  /** An alive message of a name at this node's address. */
  alive(node: string, incarnation: number, changes: Partial<Alive> = {}): Alive {
    const { port } = this.#listener;
    const own = { addr: loopback, port, meta: undefined, vsn: VERSIONS };
    return { type: "alive", node, incarnation, ...own, ...changes };
  }

  /** The same as an entry of a push/pull. */
  entry(name: string, changes: Partial<PushNodeState> = {}): PushNodeState {
    const { addr, port, meta, vsn } = this.alive(name, 1);
    return { name, incarnation: 1, state: 0, addr, port, meta, vsn, ...changes };
  }

  /** A ping that is answered to this node. */
  ping(node: string, seqNo: number): PacketMessage {
    const { port } = this.#listener;
    return {
      type: "ping",
      seqNo,
      node,
      sourceAddr: loopback,
      sourcePort: port,
      sourceNode: "raw",
    };
  }

  /** A request to ping a name at this node's address. */
  indirectPing(node: string, seqNo: number, nack: boolean): PacketMessage {
    const { port } = this.#listener;
    return {
      type: "indirectPing",
      seqNo,
      target: loopback,
      port,
      node,
      nack,
      sourceAddr: loopback,
      sourcePort: port,
      sourceNode: "raw",
    };
  }

  /** Sends messages as one packet. */
  send(to: string, ...messages: readonly PacketMessage[]): void {
    this.sendBytes(to, ...messages.map(encodeMessage));
  }

  /** Sends encoded messages as one packet. */
  sendBytes(to: string, ...parts: readonly Uint8Array[]): void {
    for (const packet of this.#packets.seal(parts, { crc: true })) this.sendPacket(to, packet);
  }

  /** Sends a packet as it is. */
  sendPacket(to: string, packet: Uint8Array): void {
    this.#transport.send(to, packet);
  }

  /** Sends a declaration. */
  declare(to: string, nodeName: string, newState: number, time: bigint): void {
    this.send(to, {
      type: "user",
      payload: encodeStateMessage({ nodeName, newState, time }),
    });
  }

  /** Waits for a matching message, including any received after `since`. */
  async receive(
    what: string,
    accepts: (received: Received) => boolean,
    since: number,
  ): Promise<Received> {
    const until = performance.now() + timeoutMs;
    for (;;) {
      const found = this.#received.find((one) => one.at >= since && accepts(one));
      if (found !== undefined) return found;
      const left = until - performance.now();
      if (left <= 0) throw new Error(`${what} was not received within ${timeoutMs} ms`);
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, left);
        this.#waiting.add(() => (clearTimeout(timer), resolve()));
      });
    }
  }

  /** The messages received since an instant. */
  since(since: number): readonly Received[] {
    return this.#received.filter((one) => one.at >= since);
  }

  /** Pings and waits for the ack, by which time all earlier packets have been processed. */
  async settle(to: string, name: string): Promise<void> {
    const seqNo = 1 + Math.floor(Math.random() * 2 ** 31);
    const since = performance.now();
    this.send(to, this.ping(name, seqNo));
    await this.receive(`an ack of ${seqNo}`, acks(seqNo), since);
  }

  /** Exchanges states. Without `message`, it sends this node's entry. */
  async pushPull(to: string, message: Partial<PushPull> = {}): Promise<PushPull> {
    const nodes = [this.entry("raw")];
    const whole = { type: "pushPull", join: false, nodes, userState: new Uint8Array(0) } as const;
    const reply = await this.request(to, this.seal({ ...whole, ...message }));
    if (reply?.type !== "pushPull") {
      throw new Error(`a push/pull was answered with ${JSON.stringify(reply) ?? "nothing"}`);
    }
    return reply;
  }

  /** Encodes the first message of a stream. */
  seal(message: StreamMessage): Uint8Array {
    return this.#streams.seal(message, { label: true });
  }

  /** Sends bytes on a new stream, `chunkBytes` per frame. Returns the response, if there is one. */
  async request(
    to: string,
    bytes: Uint8Array,
    chunkBytes = Infinity,
  ): Promise<StreamMessage | undefined> {
    const conn = await this.#transport.dial(to, { timeoutMs });
    try {
      conn.setReadDeadline(timeoutMs);
      const step = Math.min(chunkBytes, Math.max(1, bytes.length));
      for (let at = 0; at < bytes.length; at += step) {
        await conn.write(bytes.subarray(at, at + step));
      }
      const reader = this.#streams.reader({ label: false });
      for (;;) {
        // A peer may reset a stream that it does not respond to.
        const chunk = await conn.read().catch((error) => {
          if (/deadline/i.test(error.message)) throw error;
          return undefined;
        });
        if (chunk === undefined) return undefined;
        if (reader.push(chunk)) return this.#streams.open(reader.bytes, { label: false });
      }
    } finally {
      conn.abort();
    }
  }

  /** Closes all connections. */
  async close(): Promise<void> {
    await this.#transport.close();
    await this.#listener.close();
  }

  #receive(bytes: Uint8Array): void {
    const at = performance.now();
    for (const message of this.#packets.open(bytes).messages) {
      let state: StateMessage | undefined;
      if (message.type === "user") {
        try {
          state = decodeStateMessage(message.payload);
        } catch {
          // Not a declaration.
        }
      }
      this.#received.push({ at, message, state });
      if (message.type === "ping" && !this.silent.has(message.node)) {
        const ack: Ack = { type: "ack", seqNo: message.seqNo, payload: undefined };
        this.send(`${message.sourceAddr.join(".")}:${message.sourcePort}`, ack);
      }
    }
    for (const wake of this.#waiting) wake();
    this.#waiting.clear();
  }
}

/** Accepts the ack of one ping. */
export function acks(seqNo: number): (received: Received) => boolean {
  return ({ message }) => message.type === "ack" && message.seqNo === seqNo;
}
