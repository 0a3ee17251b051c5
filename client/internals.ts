/**
 * The internal access to a client for adapters.
 *
 * @module
 */
import type { ClientRequest } from "../cluster/clients/protocol.ts";
import type { Logger } from "../kit/logger.ts";
import type { StorePolicyOptions } from "../store/client/arguments.ts";
import type { ClusterClient } from "./client.ts";
import type { ClientStore } from "./data/types.ts";

/** The internals of a client that has the secret. */
export interface ClientInternals {
  readonly logger: Logger;
  /** Sends a request that may be repeated, on the workers' connection. */
  send(request: ClientRequest, destination: string | undefined): Promise<string>;
  /** A store whose writes declare its policy, and are repeated when their member is lost. */
  adapterStore<V>(name: string, policy: StorePolicyOptions): ClientStore<V>;
}

/** Further attempts of a `createClient()` that met an outage. All its adapters share them. */
export interface ConnectRetry {
  /** Rejects only for a permanent failure. */
  readonly client: Promise<ClusterClient>;
  /** The error of the last attempt. */
  readonly failure: Error;
  /** Makes an attempt unless one is running, and more for as long as any caller's `isWaiting` holds. */
  runWhile(isWaiting: () => boolean): void;
}

/** Repeats a `createClient()` that met an outage. */
export interface Connector {
  readonly connect: () => Promise<ClusterClient>;
  readonly mayConnectLater: (error: unknown) => error is Error;
  retry?: ConnectRetry;
}

// Registered globally, so that all loaded copies of the package share them.
const INTERNALS = Symbol.for("@ck/cluster/client internals");
const CONNECTOR = Symbol.for("@ck/cluster/client connector");

export function defineClientInternals(
  client: object,
  internalsOf: (action: string) => ClientInternals,
): void {
  Object.defineProperty(client, INTERNALS, { value: internalsOf });
}

/** `undefined`: it is no client. @throws {TypeError} If it has no secret. */
export function clientInternalsOf(client: unknown, action: string): ClientInternals | undefined {
  return Object(client)[INTERNALS]?.(action);
}

/** It is on the error, since an adapter may get a promise that wraps that of `createClient()`. */
export function defineConnector(error: Error, connector: Connector): void {
  Object.defineProperty(error, CONNECTOR, { value: connector, configurable: true });
}

export function connectorOf(error: unknown): Connector | undefined {
  return Object(error)[CONNECTOR];
}

/** Whether a client's call failed for a cause that can pass. A restarting member looks like an old one. */
export function isOutage(error: unknown): boolean {
  return ["unreachable", "noMajority", "timeout", "upgradePending"].includes(Object(error).reason);
}
