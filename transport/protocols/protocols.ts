/**
 * Multiplexes protocols over one transport and port.
 *
 * @module
 */
import type { Conn, Transport } from "../transport.ts";
import { NOT_SERVED, readProtocol, SERVED, splitProtocol } from "./negotiation.ts";
import { ProtocolTransport, Service } from "./protocol_transport.ts";

export { NotServedError } from "./negotiation.ts";

/** Protocols that predate name prefixes and are identified by their first byte. */
export type Unnamed = "gossip" | "raft";

/** The first byte of every stream of a Raft group. No stream of memberlist or of Scuttlebutt begins with it. */
const RAFT_MAGIC = 0xce;

const NAME = /^[a-z][a-z0-9-]{0,62}$/;

/** Options of {@link Protocols}. */
export interface ProtocolsOptions {
  /**
   * Whether incoming traffic may have a name prefix. If not, all non-Raft traffic is gossip.
   *
   * @default {true}
   */
  readonly names?: boolean;
  /** Whether the transport closes with the last protocol. @default {false} */
  readonly closesWithLast?: boolean;
}

/**
 * Shares a transport among protocols, each of which gets its own {@link Transport}. A closed
 * protocol can be reopened on the same port.
 *
 * @example Usage
 * ```ts ignore
 * const protocols = new Protocols(http2());
 * const hello = protocols.transport("hello");
 * hello.serve({ packet: () => {}, connection: (conn) => handle(conn) });
 * const raft = await RaftNode.open({ transport: protocols.transport("raft"), … });
 * await raft.close(); // resets only Raft's streams
 * const next = await RaftNode.open({ transport: protocols.transport("raft"), … });
 * ```
 */
export class Protocols implements AsyncDisposable {
  readonly #transport: Transport;
  readonly #names: boolean;
  readonly #closesWithLast: boolean;
  /** The open protocols. Keys of unnamed ones start with a colon. */
  readonly #services = new Map<string, Service>();
  #served = false;
  #closed = false;

  /** Takes ownership of a transport that is not serving yet. */
  constructor(transport: Transport, options: ProtocolsOptions = {}) {
    this.#transport = transport;
    this.#names = options.names ?? true;
    this.#closesWithLast = options.closesWithLast ?? false;
  }

  /**
   * Returns a protocol's transport. Dialling a peer that is not serving the protocol fails with a
   * `NotServedError`.
   *
   * @param name 1 to 63 lower-case letters, digits and hyphens.
   * @throws {Error} When the name is invalid, the protocol is already open, or this is closed.
   */
  transport(name: string): Transport {
    if (!NAME.test(name)) {
      throw new Error(
        `Cannot use a protocol as its name must match ${NAME}: current value is ${name}`,
      );
    }
    return this.#open(name, name);
  }

  /** Like {@link transport}, but without a name prefix, as `Node` and `RaftNode` speak by themselves. */
  unnamed(protocol: Unnamed): Transport {
    return this.#open(`:${protocol}`, undefined);
  }

  /** Closes the transport, and so all protocols. */
  async close(): Promise<void> {
    this.#closed = true;
    for (const service of [...this.#services.values()]) await service.close();
    await this.#transport.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #open(key: string, name: string | undefined): Transport {
    if (this.#closed) throw new Error("Cannot use a protocol as the transport is closed");
    if (this.#services.has(key)) {
      throw new Error(
        `Cannot use a protocol as its last transport must be closed: current value is ${key}`,
      );
    }
    const service = new Service(async () => {
      this.#services.delete(key);
      if (this.#closesWithLast && this.#services.size === 0) await this.close();
    });
    this.#services.set(key, service);
    return new ProtocolTransport(this.#transport, {
      service,
      name,
      sendsPackets: key !== ":raft",
      onServed: () => this.#serve(),
    });
  }

  /** The transport refuses traffic until the first protocol is served. */
  #serve(): void {
    if (this.#served) return;
    this.#transport.serve({
      packet: (packet, from) => {
        const { protocol = ":gossip", bytes } = this.#names
          ? splitProtocol(packet)
          : { bytes: packet };
        this.#services.get(protocol)?.handlers?.packet(bytes, from);
      },
      connection: (conn) => this.#accept(conn),
    });
    this.#served = true;
  }

  /** The underlying transport catches errors, as when it is not shared. */
  async #accept(conn: Conn): Promise<void> {
    const { protocol, bytes } = await readProtocol(conn, this.#names);
    const service = this.#services.get(
      protocol ?? (bytes?.[0] === RAFT_MAGIC ? ":raft" : ":gossip"),
    );
    if (service?.handlers === undefined) {
      if (protocol === undefined) throw new Error("No handler is registered for this protocol");
      await conn.write(NOT_SERVED);
      return await conn.close();
    }
    if (protocol !== undefined) conn.write(SERVED).catch(() => {}); // The handler sees the failure.
    await service.accept(conn, bytes);
  }
}
