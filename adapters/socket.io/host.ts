import { createHash } from "node:crypto";
import process from "node:process";
import type { ClusterMessage, ClusterResponse } from "socket.io-adapter";
import type { Cluster } from "../../cluster/cluster.ts";
import { internalsOf } from "../../cluster/internals.ts";
import { hasFeature } from "../../coordination/core/features.ts";
import { LogThrottle } from "../../kit/logger.ts";
import { channel, enqueue } from "../../messaging/channel/channel.ts";
import { MAX_NAME_LENGTH } from "../../messaging/channel/engine/limits.ts";
import type { Channel } from "../../messaging/channel/types.ts";
import { type ClusterOrPromise, whenJoined } from "../_join.ts";
import type { Engine } from "../../coordination/engine.ts";

export type Packet = ClusterMessage | ClusterResponse;

/** The member, as the adapters of all namespaces of one server share it. */
export class Host {
  /** `local`: the member has not started, or is at protocol level 1. */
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
  #member: Cluster | undefined;
  #context: Engine | undefined;

  constructor(cluster: ClusterOrPromise, action: string, key: string) {
    const [joined, ready] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    this.joined = joined.promise;
    this.ready = ready.promise;
    this.#key = key;
    whenJoined(cluster, action, (member) => {
      this.#member = member;
      this.state = "local";
      this.channel(""); // so that the member serves channels from its start
      internalsOf(member, action).onStart((context) => {
        this.#context = context;
        const update = (): void => {
          if (!hasFeature(context.state, "channels")) return;
          this.state = "ready";
          ready.resolve();
        };
        context.watchers.subscribe(update, () => {});
        update();
      });
      joined.resolve();
    }, (error) => {
      this.state = "failed";
      this.failure = error;
      joined.resolve();
    });
  }

  channel(suffix: string): Channel<Packet> {
    return channel(this.#member!, this.#nameOf(suffix));
  }

  /** @throws {Error} When the packet cannot be sent. */
  send(suffix: string, packet: Packet): void {
    if (this.failure !== undefined) throw this.failure;
    enqueue(this.#member!, this.#nameOf(suffix), packet);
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

  /** Clients choose the names of dynamic namespaces, so those can be too long. */
  #nameOf(suffix: string): string {
    const name = `${this.#key}#${suffix}`;
    return name.length <= MAX_NAME_LENGTH ? name : createHash("sha256").update(name).digest("hex");
  }
}
