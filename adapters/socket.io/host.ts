import { createHash } from "node:crypto";
import process from "node:process";
import type { ClusterMessage, ClusterResponse } from "socket.io-adapter";
import { mayReconnect } from "../../cluster/member/handles/client_internals.ts";
import { HostResolver } from "../../cluster/member/handles/host_resolver.ts";
import type { HostInternals } from "../../cluster/member/internals.ts";
import { type Logger, LogThrottle } from "../../kit/logger.ts";
import { pauseAtMost } from "../../kit/scheduling/clock_waits.ts";
import { channelOf, enqueue } from "../../cluster/services/channels/api/channel.ts";
import { MAX_NAME_LENGTH } from "../../cluster/services/channels/core/limits.ts";
import type { Channel, Subscription } from "../../cluster/services/channels/api/types.ts";
import type { AdapterHost } from "../_host.ts";
import type { Engine } from "../../cluster/coordination/engine.ts";

export const NOT_SENT = "Socket.IO could not send a packet to the other members";
const SUBSCRIBE_RETRY_MS = 100;

export type Packet = ClusterMessage | ClusterResponse;

/** The member or client, as the adapters of all namespaces of one server share it. */
export class Host {
  /** `local`: the member has not started. */
  state: "joining" | "failed" | "local" | "ready" = "joining";
  /** The size of the packets that wait for the join or for subscriptions. */
  heldBytes: number = 0;
  /** Resolves when the state is no longer `joining`. */
  readonly joined: Promise<void>;
  readonly ready: Promise<void>;
  /** Set in the state `failed`. */
  failure: Error | undefined;
  readonly #key: string;
  readonly #throttle = new LogThrottle(10_000);
  readonly #resolver: HostResolver<object>;
  #internals: HostInternals | undefined;
  #context: Pick<Engine, "clock" | "logger"> | undefined;
  #openNamespaces = 0;

  constructor(cluster: AdapterHost, action: string, key: string) {
    const [joined, ready] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    this.joined = joined.promise;
    this.ready = ready.promise;
    this.#key = key;
    const setReady = (): void => {
      this.state = "ready";
      ready.resolve();
    };
    this.#resolver = new HostResolver(cluster, action, {
      attach: (_, internals) => {
        this.#attach(internals, setReady);
        joined.resolve();
      },
      fail: (error) => {
        process.emitWarning(error.message);
        this.state = "failed";
        this.failure = error;
        joined.resolve();
      },
      isWaiting: () => this.#openNamespaces > 0,
    });
  }

  /** `undefined` until the member has started or the client has connected. */
  get logger(): Logger | undefined {
    return this.#context?.logger;
  }

  /** Asks for the member or client, until a namespace's signal aborts. */
  openNamespace(closed: AbortSignal): void {
    this.#openNamespaces++;
    closed.addEventListener("abort", () => this.#openNamespaces--);
    this.#resolver.request();
  }

  channel(suffix: string): Channel<Packet> {
    return channelOf(this.#internals!, this.#nameOf(suffix));
  }

  /** A client's subscription needs a member, so it waits out an outage. `undefined`: `closed` aborted first. */
  async subscribe(
    suffix: string,
    listener: (packet: Packet) => void,
    closed: AbortSignal,
  ): Promise<Subscription | undefined> {
    while (!closed.aborted) {
      try {
        return await this.channel(suffix).subscribe(listener);
      } catch (error) {
        if (!mayReconnect(error)) throw error;
        await pauseAtMost(this.#context!.clock, SUBSCRIBE_RETRY_MS, closed);
      }
    }
  }

  /** @throws {Error} When the packet cannot be sent. */
  send(suffix: string, packet: Packet): void {
    if (this.failure !== undefined) throw this.failure;
    enqueue(this.#internals!, this.#nameOf(suffix), packet);
  }

  /** Logs an error, unless its cause is only that the member has not started or has closed. */
  report(message: string, error: unknown): void {
    const context = this.#context;
    const { name, reason = name } = Object(error);
    if (name === "StoppedError" || (context === undefined && this.state === "local")) return;
    const nowMs = context?.clock.now() ?? performance.now();
    if (this.#throttle.pass(`${message} ${reason}`, nowMs) === undefined) return;
    if (context === undefined) process.emitWarning(`${message}: ${Object(error).message}`);
    else context.logger.error(message, { error });
  }

  #attach(internals: HostInternals, setReady: () => void): void {
    this.#internals = internals;
    this.state = "local";
    this.channel(""); // so that the member serves channels from its start
    internals.onStart((context) => {
      this.#context = context;
      const update = (): void => {
        if (context.state.partitions.length > 0) setReady();
      };
      context.watchers.subscribe(update, () => {});
      update();
    });
  }

  /** Clients choose the names of dynamic namespaces, so those can be too long. */
  #nameOf(suffix: string): string {
    const name = `${this.#key}#${suffix}`;
    return name.length <= MAX_NAME_LENGTH ? name : createHash("sha256").update(name).digest("hex");
  }
}
