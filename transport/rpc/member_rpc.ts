/**
 * Typed RPC between members. Messages to one peer and lane are batched into one write per event
 * loop turn.
 *
 * @module
 */
import { detached } from "../../kit/context.ts";
import { InvariantError } from "../../kit/pure/assert.ts";
import { StalledError } from "../liveness/monitor.ts";
import { isNotServed } from "../protocols/negotiation.ts";
import type { Conn, Transport } from "../transport.ts";
import { Connection, type ConnectionOptions, type Service } from "./connection.ts";
import { jsonMethod, type Lane, type Method, NoResponseError } from "./method.ts";

/** Offers the data stream that the caller has dialled, whose address it carries, for calls in both directions. */
const SHARE = jsonMethod<string, null>("rpc.share", "data");

/** Options of {@link MemberRpc}. */
export interface MemberRpcOptions extends Omit<ConnectionOptions, "services"> {
  readonly transport: Pick<Transport, "dial" | "serve">;
  /** Where peers reach this member. */
  readonly addr: string;
}

/** The connections and services of one member. It dials at most one stream per peer and lane. */
export class MemberRpc {
  /** Called with the address of a peer whose connection has stalled, or ended with calls in flight. */
  readonly failureListeners: Set<(addr: string) => void> = new Set();
  readonly #options: MemberRpcOptions & ConnectionOptions;
  readonly #services = new Map<string, Service>();
  readonly #responders = new Map<string, (request: never) => unknown>();
  readonly #connections = new Set<Connection>();
  readonly #lanes = new Map<Lane, Map<string, Connection>>();
  /** The data streams that peers have dialled and offered. */
  readonly #shared = new WeakSet<Connection>();
  #isClosed = false;

  constructor(options: MemberRpcOptions) {
    this.#options = { ...options, services: this.#services };
    this.serve(SHARE, (addr, { connection }) => this.#share(addr, connection));
    options.transport.serve({
      packet: () => {},
      connection: (conn) => void this.#open(Promise.resolve(conn), conn.remoteAddr),
    });
  }

  /** Handles a method from now on. */
  serve<Req, Res>(method: Method<Req, Res>, handle: Service<Req, Res>["handle"]): void {
    this.#services.set(method.name, { method, handle });
  }

  /** Handles a method with a function that may be asynchronous, also for {@link handle}. */
  respond<Req, Res>(method: Method<Req, Res>, respond: (request: Req) => Res | Promise<Res>): void {
    this.#responders.set(method.name, respond);
    this.serve(method, (request, reply) => {
      this.handle(method.name, request).then((response) => reply.resolve(response as Res)).catch((
        error,
      ) => reply.reject(error));
    });
  }

  /** Handles a request from this member itself, or one that came over another RPC. */
  async handle(method: string, request: unknown): Promise<unknown> {
    const respond = this.#responders.get(method);
    if (respond === undefined) throw new NoResponseError(`This member does not serve ${method}`);
    try {
      return await respond(request as never);
    } catch (error) {
      if (error instanceof InvariantError) this.#options.faults?.fail(error);
      throw error;
    }
  }

  /** Sends a request that has no response, and may be lost. */
  notify<Req>(addr: string, method: Method<Req, null>, request: Req): void {
    const connection = this.connect(addr, method.lane);
    if (!connection.isBacklogged && !this.#isClosed) connection.notify(method, request);
  }

  /** Like {@link notify}, but synchronously, and only over a stream that is open. */
  notifyNow<Req>(addr: string, method: Method<Req, null>, request: Req): void {
    const connection = this.#lanes.get(method.lane)?.get(addr);
    connection?.notify(method, request);
    connection?.flushNow();
  }

  /**
   * Calls a method of the member at an address. This member's own responders are called directly.
   *
   * @throws {UnreachableError} When the request was not delivered. After any other error it may have been.
   */
  request<Req, Res>(addr: string, method: Method<Req, Res>, request: Req): Promise<Res> {
    if (addr === this.#options.addr && this.#responders.has(method.name)) {
      return this.handle(method.name, request) as Promise<Res>;
    }
    return new Promise((resolve, reject) =>
      this.connect(addr, method.lane).call(method, request, { resolve, reject })
    );
  }

  /** The connection of a lane, dialled if there is none. */
  connect(addr: string, lane: Lane): Connection {
    return this.#lanes.get(lane)?.get(addr) ?? this.#dial(addr, lane);
  }

  /** Ends all traffic but that of {@link notifyNow}, and leaves the streams open for what was sent. */
  halt(): void {
    this.#isClosed = true;
    for (const connection of this.#connections) connection.halt();
  }

  close(): void {
    this.#isClosed = true;
    for (const connection of this.#connections) connection.close();
  }

  #dial(addr: string, lane: Lane): Connection {
    const { transport, addr: ownAddr } = this.#options;
    if (this.#isClosed) {
      return this.#open(Promise.reject(new NoResponseError("This member is closed")), addr);
    }
    const connection = detached(() => this.#open(transport.dial(addr, { lowLatency: true }), addr));
    this.#route(addr, lane, connection);
    // On one stream a member's requests and its responses to that peer share a write.
    if (lane === "data" && ownAddr < addr) {
      connection.call(SHARE, ownAddr);
      // The peer learns of a stall only from the offer of a new stream.
      connection.closeListeners.add((cause) =>
        cause instanceof StalledError && this.connect(addr, lane)
      );
    }
    return connection;
  }

  #open(conn: Promise<Conn>, peer: string): Connection {
    const connection = new Connection(conn, peer, this.#options);
    this.#connections.add(connection);
    connection.closeListeners.add(() => this.#connections.delete(connection));
    if (this.#isClosed) connection.close();
    return connection;
  }

  #share(addr: string, connection: Connection): void {
    const before = this.#lanes.get("data")?.get(addr);
    this.#shared.add(connection);
    this.#route(addr, "data", connection);
    // The peer has given up its earlier stream, whose reset may never arrive.
    if (before !== undefined && before !== connection && this.#shared.has(before)) before.close();
  }

  #route(addr: string, lane: Lane, connection: Connection): void {
    const routes = this.#lanes.get(lane) ?? new Map<string, Connection>();
    this.#lanes.set(lane, routes.set(addr, connection));
    connection.closeListeners.add((cause) => {
      if (routes.get(addr) === connection) routes.delete(addr);
      if (cause instanceof StalledError || (connection.hasCallsInFlight && !isNotServed(cause))) {
        for (const listener of this.failureListeners) listener(addr);
      }
    });
  }
}
