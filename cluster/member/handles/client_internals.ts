/**
 * The internal access to a client for adapters.
 *
 * @module
 */
import type { HostInternals } from "../internals.ts";

/** Further attempts of a `createClient()` that met an outage. All its adapters share them. */
export interface ConnectRetry {
  /** Rejects only for a permanent failure. */
  readonly client: Promise<object>;
  /** The error of the last attempt. */
  readonly failure: Error;
  /** Makes an attempt unless one is running, and more for as long as any caller's `isWaiting` holds. */
  runWhile(isWaiting: () => boolean): void;
}

/** Repeats a `createClient()` that met an outage. */
export interface Connector {
  readonly connect: () => Promise<object>;
  readonly mayConnectLater: (error: unknown) => error is Error;
  retry?: ConnectRetry;
}

// Registered globally, so that all loaded copies of the package share them.
const INTERNALS = Symbol.for("@ck/cluster/client internals");
const CONNECTOR = Symbol.for("@ck/cluster/client connector");

export function defineClientInternals(
  client: object,
  internalsOf: (action: string) => HostInternals,
): void {
  Object.defineProperty(client, INTERNALS, { value: internalsOf });
}

/** `undefined`: it is no client. @throws {TypeError} If it has no secret. */
export function clientInternalsOf(client: unknown, action: string): HostInternals | undefined {
  return Object(client)[INTERNALS]?.(action);
}

/** It is on the error, since an adapter may get a promise that wraps that of `createClient()`. */
export function defineConnector(error: Error, connector: Connector): void {
  Object.defineProperty(error, CONNECTOR, { value: connector, configurable: true });
}

export function connectorOf(error: unknown): Connector | undefined {
  return Object(error)[CONNECTOR];
}

/** Whether a client that found no member to serve it may find one later. A restarting member looks like an old one. */
export function mayReconnect(error: unknown): boolean {
  return ["unreachable", "noMajority", "timeout", "upgradePending"].includes(Object(error).reason);
}
