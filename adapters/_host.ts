/**
 * How an adapter gets its member or client.
 *
 * @module
 */
import type { ClusterClient } from "../cluster/client/client.ts";
import { connectRetryOf } from "../cluster/client/connect_retry.ts";
import { clientInternalsOf, type ConnectRetry } from "../cluster/client/internals.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { type HostInternals, internalsOf, ofThisRelease } from "../cluster/member/internals.ts";
import { detached } from "../kit/context.ts";

/**
 * The first argument of every adapter: a member, a client that has the secret, the promise of
 * either, or a function that returns one of these. Calls wait for a promise, and fail if it rejects.
 * If `createClient()` rejects because of an outage, the adapter tries again with the same options.
 *
 * A function is called on first use, so a CLI or a build can import the module without joining.
 * Adapters that get the same function share one call of it.
 *
 * @example Usage
 * ```ts
 * import { Cluster, memory } from "@ck/cluster";
 * import { secondaryStorage } from "@ck/cluster/adapters/better-auth";
 * import { assertEquals } from "@std/assert";
 *
 * let joining: Promise<Cluster> | undefined;
 * const member = () => joining ??= Cluster.join({ coordination: memory() });
 *
 * const storage = secondaryStorage(member);
 * assertEquals(joining, undefined);
 * await storage.set("code", "1234", 60); // joins
 * await (await member()).close();
 * ```
 */
export type AdapterHost =
  | Cluster
  | ClusterClient
  | PromiseLike<Cluster | ClusterClient>
  | (() => Cluster | ClusterClient | PromiseLike<Cluster | ClusterClient>);

export type ReadyHost = Cluster | ClusterClient;

/** The adapter's side of a {@link HostResolver}. */
export interface HostListener {
  /** Called synchronously if the host is a member or client. Its error then goes to the caller. */
  attach(host: ReadyHost, internals: HostInternals): void;
  /** Gets a permanent failure of a promise, a function or `attach`. */
  fail(error: Error): void;
  /** Whether calls still wait. Attempts to connect stop without any, so that a script can end. */
  isWaiting(): boolean;
}

const functionResults = new WeakMap<object, Promise<ReadyHost>>();

function isPromise(host: AdapterHost): host is PromiseLike<ReadyHost> {
  return typeof (host as PromiseLike<ReadyHost> | undefined)?.then === "function";
}

/** @throws {TypeError} When it is no {@link AdapterHost}, or a client without the secret. */
export function checkHost(host: AdapterHost, action: string): void {
  // A rate limit store may not look at the promise until its limiter is created.
  if (isPromise(host)) host.then(() => {}, () => {});
  else if (typeof host !== "function") hostInternalsOf(host, action);
}

function hostInternalsOf(host: ReadyHost, action: string): HostInternals {
  return ofThisRelease(clientInternalsOf(host, action) ?? internalsOf(host, action), action);
}

/** Resolves an {@link AdapterHost} for one adapter. */
export class HostResolver {
  readonly #action: string;
  readonly #listener: HostListener;
  #create: (() => ReadyHost | PromiseLike<ReadyHost>) | undefined;
  #retry: ConnectRetry | undefined;

  constructor(host: AdapterHost, action: string, listener: HostListener) {
    this.#action = action;
    this.#listener = listener;
    if (typeof host === "function") this.#create = host;
    else if (isPromise(host)) this.#await(host);
    else this.#attach(host);
  }

  /** Why the last attempt to create the client failed. */
  get outage(): Error | undefined {
    return this.#retry?.failure;
  }

  /** Call it whenever a call starts to wait for the host. */
  request(): void {
    detached(() => {
      this.#retry?.runWhile(this.#listener.isWaiting);
      const create = this.#create;
      if (create === undefined) return;
      this.#create = undefined;
      if (!functionResults.has(create)) {
        functionResults.set(create, Promise.resolve().then(() => create()));
      }
      this.#await(functionResults.get(create)!);
    });
  }

  #attach(host: ReadyHost): void {
    this.#listener.attach(host, hostInternalsOf(host, this.#action));
  }

  #await(host: PromiseLike<ReadyHost>): void {
    const { fail, isWaiting } = this.#listener;
    Promise.resolve(host).then((ready) => this.#attach(ready), (cause) => {
      this.#retry = connectRetryOf(cause);
      if (this.#retry === undefined) {
        const why = `createClient() or Cluster.join() failed: ${cause?.message ?? cause}`;
        throw new Error(`Cannot ${this.#action} as ${why}`, { cause });
      }
      this.#await(this.#retry.client);
      if (isWaiting()) this.request();
    }).catch(fail);
  }
}
