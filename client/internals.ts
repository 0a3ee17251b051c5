/**
 * The internal access to a client for adapters.
 *
 * @module
 */
import type { ClientData } from "./data/open.ts";

/** @throws {TypeError} If the client has no secret. */
type SenderOf = (action: string) => ClientData["send"];

/** Registered globally, so that all loaded copies of the package share it. */
const SENDER = Symbol.for("@ck/cluster/client sender");

export function defineSender(client: object, senderOf: SenderOf): void {
  Object.defineProperty(client, SENDER, { value: senderOf });
}

/** `undefined`: it is no client. @throws {TypeError} If it has no secret. */
export function senderOf(client: unknown, action: string): ClientData["send"] | undefined {
  return (client as { readonly [SENDER]?: SenderOf } | undefined)?.[SENDER]?.(action);
}
