/**
 * Gets the member or client that an adapter was given.
 *
 * @module
 */
import { detached } from "../../../kit/context.ts";
import { type HostInternals, internalsOf, ofThisRelease } from "../internals.ts";
import { clientInternalsOf, type ConnectRetry } from "./client_internals.ts";
import { connectRetryOf } from "./connect_retry.ts";

/** A member or client, its promise, or a function that returns either. See `AdapterHost`. */
export type HostSource<Host> = Host | PromiseLike<Host> | (() => Host | PromiseLike<Host>);

/** The adapter's side of a {@link HostResolver}. */
export interface HostListener<Host> {
  /** Called synchronously if the host is a member or client. Its error then goes to the caller. */
  attach(host: Host, internals: HostInternals): void;
  /** Gets a permanent failure of a promise, a function or `attach`. */
  fail(error: Error): void;
  /** Whether calls still wait. Attempts to connect stop without any, so that a script can end. */
  isWaiting(): boolean;
}

const functionResults = new WeakMap<object, Promise<object>>();

function isPromise<Host>(host: HostSource<Host>): host is PromiseLike<Host> {
  return typeof (host as PromiseLike<Host> | undefined)?.then === "function";
}

/** @throws {TypeError} When it is no {@link HostSource}, or a client without the secret. */
export function checkHost(host: HostSource<object>, action: string): void {
  // A rate limit store may not look at the promise until its limiter is created.
  if (isPromise(host)) host.then(() => {}, () => {});
  else if (typeof host !== "function") hostInternalsOf(host, action);
}

function hostInternalsOf(host: object, action: string): HostInternals {
  return ofThisRelease(clientInternalsOf(host, action) ?? internalsOf(host, action), action);
}

/** Resolves a {@link HostSource} for one adapter. */
export class HostResolver<Host extends object> {
  readonly #action: string;
  readonly #listener: HostListener<Host>;
  #create: (() => Host | PromiseLike<Host>) | undefined;
  #retry: ConnectRetry | undefined;

  constructor(host: HostSource<Host>, action: string, listener: HostListener<Host>) {
    this.#action = action;
    this.#listener = listener;
    if (typeof host === "function") this.#create = host as () => Host;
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

  #attach(host: Host): void {
    this.#listener.attach(host, hostInternalsOf(host, this.#action));
  }

  #await(host: PromiseLike<object>): void {
    const { fail, isWaiting } = this.#listener;
    Promise.resolve(host).then((ready) => this.#attach(ready as Host), (cause) => {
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
