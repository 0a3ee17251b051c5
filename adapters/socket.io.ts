/**
 * A Socket.IO adapter that connects the servers of all members through channels. It needs
 * `socket.io-adapter`, which `socket.io` installs.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { types } from "node:util";
import {
  Adapter,
  type BroadcastOptions,
  ClusterAdapter,
  type ClusterMessage,
  type ClusterResponse,
  MessageType,
} from "socket.io-adapter";
import type { Cluster } from "../cluster/cluster.ts";
import { internalsOf } from "../cluster/internals.ts";
import { levelOf } from "../coordination/protocol.ts";
import { LogThrottle } from "../kit/logger.ts";
import { misuse, settle } from "../kit/pure/options.ts";
import { StoppedError } from "../kit/stopped_error.ts";
import { channel } from "../messaging/channel/channel.ts";
import { MAX_NAME_LENGTH } from "../messaging/channel/limits.ts";
import type { Channel, Subscription } from "../messaging/channel/types.ts";

/** Options of {@link createAdapter}. */
export interface SocketIoAdapterOptions {
  /** The prefix of its channels. Servers with different keys are independent. @default {"socket.io"} */
  readonly key?: string;
}

type Packet = ClusterMessage | ClusterResponse;

/** What the adapters of all namespaces share. */
interface Host {
  /** Set once the member can use channels. */
  isReady: boolean;
  readonly ready: Promise<void>;
  channel(name: string): Channel<Packet>;
  report(error: unknown): void;
}

/**
 * Creates the `adapter` option of a Socket.IO server, also before the member starts. Broadcasts,
 * rooms, acknowledgements, `fetchSockets()` and `serverSideEmit()` then span all members. Connection
 * state recovery is not supported. A packet that cannot be sent to other members is logged.
 *
 * @throws {TypeError} When `cluster` is no `Cluster`, or an option is invalid.
 *
 * @example Usage
 * ```ts
 * import { Cluster } from "@ck/cluster";
 * import { createAdapter } from "@ck/cluster/adapters/socket.io";
 * import { Server } from "socket.io";
 *
 * await using cluster = await Cluster.join({ listen: "127.0.0.1:0" });
 * const io = new Server({ adapter: createAdapter(cluster) });
 * io.to("lobby").emit("news", "Hello"); // to the room's sockets on every member
 * ```
 */
export function createAdapter(
  cluster: Cluster,
  options: SocketIoAdapterOptions = {},
  // deno-lint-ignore no-explicit-any -- Socket.IO's `Adapter`, which is not this package's to export.
): (namespace: { readonly name: string }) => any {
  const action = "create a Socket.IO adapter";
  const { onStart } = internalsOf(cluster, action);
  const { key } = settle(action, options, { key: "socket.io" });
  if (typeof key !== "string") throw new TypeError(misuse(action, "'key' must be a string", key));
  const { promise: ready, resolve } = Promise.withResolvers<void>();
  const host: Host = {
    isReady: false,
    ready,
    channel(suffix) {
      // Clients choose the names of dynamic namespaces.
      const name = `${key}#${suffix}`;
      const isShort = name.length <= MAX_NAME_LENGTH;
      return channel(cluster, isShort ? name : createHash("sha256").update(name).digest("hex"));
    },
    report() {},
  };
  onStart((context) => {
    const throttle = new LogThrottle(10_000);
    host.report = (error) => {
      if (error instanceof StoppedError || throttle.pass("", context.clock.now()) === undefined) {
        return;
      }
      context.logger.error("Socket.IO could not reach the other members", { error });
    };
    const update = () => (host.isReady ||= levelOf(context.state) >= 2) && resolve();
    context.watchers.subscribe(update, () => {});
    update();
  });
  // Socket.IO calls it with `new`.
  return function (namespace) {
    return new ChannelAdapter(namespace, host);
  };
}

/** Requests use the namespace's channel, and responses a channel of the requester. */
class ChannelAdapter extends ClusterAdapter {
  readonly #host: Host;
  readonly #requests: Channel<Packet>;
  readonly #subscriptions: Subscription[] = [];
  readonly #subscribed: Promise<void>;
  #state: "subscribing" | "open" | "closed" = "subscribing";

  constructor(namespace: { readonly name: string }, host: Host) {
    super(namespace);
    this.#host = host;
    this.#requests = host.channel(namespace.name);
    this.#subscribed = host.ready.then(() =>
      Promise.all([this.#subscribe(host.channel(this.uid)), this.#subscribe(this.#requests)])
    ).then(() => {
      if (this.#state === "subscribing") this.#state = "open";
    }, (error) => {
      host.report(error);
      this.close();
    });
  }

  override close(): void {
    this.#state = "closed";
    for (const subscription of this.#subscriptions.splice(0)) subscription.close();
  }

  override async serverCount(): Promise<number> {
    if (this.#host.isReady) await this.#subscribed;
    // Socket.IO does not handle a rejection.
    return this.#state === "open" ? await this.#requests.subscriberCount().catch(() => 1) : 1;
  }

  /** The base class defers the local part, so that a later `socket.emit()` would overtake it. */
  override broadcast(packet: unknown, opts: BroadcastOptions): Promise<void> {
    const { rooms, except = [], flags = {} } = opts;
    if (!flags.local) {
      const data = { packet, opts: { rooms: [...rooms], except: [...except], flags } };
      this.publish({ type: MessageType.BROADCAST, data });
    }
    Adapter.prototype.broadcast.call(this, packet, opts);
    return Promise.resolve();
  }

  protected override doPublish(message: ClusterMessage): Promise<string> {
    this.#send(this.#requests, message);
    return Promise.resolve("");
  }

  protected override doPublishResponse(uid: string, response: ClusterResponse): Promise<void> {
    this.#send(this.#host.channel(uid), response);
    return Promise.resolve();
  }

  async #subscribe(source: Channel<Packet>): Promise<void> {
    const subscription = await source.subscribe((packet) => {
      // Socket.IO and its users change what they receive, and messages are frozen.
      if (packet.uid !== this.uid) this.onMessage(plain(packet, true) as ClusterMessage);
    });
    this.#subscriptions.push(subscription);
    if (this.#state === "closed") this.close();
  }

  #send(target: Channel<Packet>, packet: Packet): void {
    const { isReady, report } = this.#host;
    try {
      const copy = plain(packet, packet.type === MessageType.BROADCAST) as Packet;
      const publish = () => void target.publish(copy).catch(report);
      // A response could otherwise be sent before its channel has a subscriber.
      if (isReady && this.#state === "subscribing") void this.#subscribed.then(publish);
      else publish();
    } catch (error) {
      report(error);
    }
  }
}

/** Copies a value as JSON would, except that binary data becomes a `Buffer`. */
function plain(input: unknown, keepsDates: boolean): unknown {
  if (ArrayBuffer.isView(input)) {
    return Buffer.from(new Uint8Array(input.buffer, input.byteOffset, input.byteLength));
  }
  if (types.isAnyArrayBuffer(input)) return Buffer.from(new Uint8Array(input));
  if (keepsDates && types.isDate(input)) return new Date(input);
  const toJSON = (input as { toJSON?: unknown } | null | undefined)?.toJSON;
  const value = typeof toJSON === "function" ? toJSON.call(input) : input;
  if (typeof value === "function" || typeof value === "symbol") return undefined;
  if (typeof value === "number") return Number.isFinite(value) ? value : null;
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return Array.from(value, (item) => plain(item, keepsDates) ?? null);
  if (ArrayBuffer.isView(value) || types.isAnyArrayBuffer(value)) return plain(value, keepsDates);
  return Object.fromEntries(
    Object.entries(value).map(([name, item]) => [name, plain(item, keepsDates)])
      .filter(([, item]) => item !== undefined),
  );
}
