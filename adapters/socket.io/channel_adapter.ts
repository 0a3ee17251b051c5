import {
  Adapter,
  type BroadcastOptions,
  ClusterAdapter,
  type ClusterMessage,
  type ClusterResponse,
  MessageType,
} from "socket.io-adapter";
import { callGuarded } from "../../kit/guard.ts";
import { timeout } from "../../kit/scheduling/system_timeouts.ts";
import { type Host, NOT_SENT, type Packet } from "./host.ts";
import { NamespaceChannels } from "./namespace_channels.ts";
import { ACCEPTS_PARTS, partsOf, type SocketList, SocketLists } from "./socket_lists.ts";

/** Acts on this server's sockets only. */
const LOCAL: Adapter = Adapter.prototype;

/**
 * The adapter of one namespace. The base class defers the local part of each command, so that a
 * later emit would overtake it; here it is synchronous.
 */
export class ChannelAdapter extends ClusterAdapter {
  readonly #host: Host;
  readonly #timeoutMs: number;
  readonly #channels: NamespaceChannels;
  /** Takes a server's response, by request id. */
  readonly #collectors = new Map<string, (response: ClusterResponse) => void>();
  #requestCount = 0;

  constructor(namespace: { readonly name: string }, host: Host, timeoutMs: number) {
    super(namespace);
    this.#host = host;
    this.#timeoutMs = timeoutMs;
    this.#channels = new NamespaceChannels(
      host,
      namespace.name,
      this.uid,
      (packet) => this.#receive(packet),
    );
  }

  override close(): void {
    this.#channels.close();
  }

  override serverCount(): Promise<number> {
    return this.#channels.serverCount();
  }

  override broadcast(packet: unknown, opts: BroadcastOptions): Promise<void> {
    this.#command(MessageType.BROADCAST, opts, { packet });
    return Promise.resolve(LOCAL.broadcast.call(this, packet, opts));
  }

  override addSockets(opts: BroadcastOptions, rooms: string[]): Promise<void> {
    this.#command(MessageType.SOCKETS_JOIN, opts, { rooms });
    return Promise.resolve(LOCAL.addSockets.call(this, opts, rooms));
  }

  override delSockets(opts: BroadcastOptions, rooms: string[]): Promise<void> {
    this.#command(MessageType.SOCKETS_LEAVE, opts, { rooms });
    return Promise.resolve(LOCAL.delSockets.call(this, opts, rooms));
  }

  override disconnectSockets(opts: BroadcastOptions, close: boolean): Promise<void> {
    this.#command(MessageType.DISCONNECT_SOCKETS, opts, { close });
    return Promise.resolve(LOCAL.disconnectSockets.call(this, opts, close));
  }

  override async fetchSockets(opts: BroadcastOptions): Promise<unknown[]> {
    const local = await LOCAL.fetchSockets.call(this, opts);
    if (opts.flags?.local) return local;
    const timeoutMs = opts.flags?.timeout || this.#timeoutMs;
    const { error, responses } = await this.#request(MessageType.FETCH_SOCKETS, {
      opts: encodeOptions(opts),
    }, timeoutMs);
    if (error !== null) throw error;
    return local.concat(...responses);
  }

  override async serverSideEmit(args: unknown[]): Promise<void> {
    const ack = args.at(-1);
    if (typeof ack !== "function") return await super.serverSideEmit(args);
    const { error, responses } = await this.#request(MessageType.SERVER_SIDE_EMIT, {
      packet: args.slice(0, -1),
    }, this.#timeoutMs);
    callGuarded(
      () => ack(error, responses),
      (error) => this.#host.report("a Socket.IO acknowledgement callback failed", error),
    );
  }

  protected override doPublish(message: ClusterMessage): Promise<string> {
    this.#sendOrLog(() => this.#channels.send(message.nsp, message));
    return Promise.resolve("");
  }

  protected override doPublishResponse(uid: string, response: ClusterResponse): Promise<void> {
    this.#sendOrLog(() => {
      if (response.type !== MessageType.FETCH_SOCKETS_RESPONSE) {
        return this.#channels.send(uid, response);
      }
      const report = (error: unknown): void =>
        this.#host.report("Socket.IO left a property out of fetchSockets()", error);
      for (const data of partsOf(response.data as SocketList, report, this.#host.logger)) {
        this.#channels.send(uid, { ...response, data });
      }
    });
    return Promise.resolve();
  }

  #sendOrLog(send: () => void): void {
    callGuarded(send, (error) => this.#host.report(NOT_SENT, error));
  }

  #command(type: MessageType, opts: BroadcastOptions, data: object): void {
    if (opts.flags?.local) return;
    this.publish({ type, data: { ...data, opts: encodeOptions(opts) } } as ClusterMessage);
  }

  /** Collects a response from each other server. The timeout includes the wait for the join. */
  async #request(
    type: MessageType,
    data: object,
    timeoutMs: number,
  ): Promise<{ readonly error: unknown; readonly responses: unknown[] }> {
    const requestId = `${++this.#requestCount}${ACCEPTS_PARTS}`;
    const responses: unknown[] = [];
    const { promise: ended, resolve: end } = Promise.withResolvers<unknown>();
    let expected: number | undefined;
    const timer = timeout(timeoutMs, () => {
      const cause = expected === undefined
        ? "the member is still joining, or connecting to the others"
        : `only ${responses.length} responses received out of ${expected}`;
      end(new Error(`timeout reached: ${cause}`));
    });
    const lists = new SocketLists();
    this.#collectors.set(requestId, (response) => {
      if (response.type === MessageType.FETCH_SOCKETS_RESPONSE) {
        const sockets = lists.add(response.uid, response.data as SocketList);
        if (sockets !== undefined) responses.push(sockets);
      } else if (response.type === MessageType.SERVER_SIDE_EMIT_RESPONSE) {
        responses.push(response.data.packet);
      }
      if (responses.length === expected) end(null);
    });
    this.serverCount().then((count) => {
      expected = count - 1;
      if (expected <= 0 || !this.#collectors.has(requestId)) return end(this.#host.failure ?? null);
      const nsp = this.nsp.name;
      this.#channels.send(
        nsp,
        { type, data: { ...data, requestId }, uid: this.uid, nsp } as Packet,
      );
    }).catch(end);
    const error = await ended;
    clearTimeout(timer);
    this.#collectors.delete(requestId);
    return { error, responses };
  }

  #receive(message: Packet): void {
    if (message.nsp !== this.nsp.name) return;
    if (
      message.type === MessageType.FETCH_SOCKETS_RESPONSE ||
      message.type === MessageType.SERVER_SIDE_EMIT_RESPONSE
    ) {
      this.#collectors.get(message.data.requestId)?.(message);
    } else if (message.type === MessageType.BROADCAST && message.data.requestId === undefined) {
      // With `connectionStateRecovery`, the base class would append an offset to the arguments.
      const { packet, opts: { rooms, except, flags } } = message.data;
      LOCAL.broadcast.call(this, packet, { rooms: new Set(rooms), except: new Set(except), flags });
    } else this.onMessage(message as ClusterMessage);
  }
}

function encodeOptions({ rooms, except, flags = {} }: BroadcastOptions): object {
  return { rooms: [...rooms], except: [...except ?? []], flags };
}
