/**
 * Checks of the addresses that a caller wants to join.
 *
 * @module
 */
import { addressTexts, readAddress } from "../../kit/addresses.ts";
import type { HostPort } from "../../kit/pure/ip.ts";
import { hostPort, splitHostPort } from "../../kit/pure/ip.ts";
import { shown } from "../../kit/pure/words.ts";

/**
 * Checks addresses to join, `host:port` each.
 *
 * @throws {TypeError} When one is invalid; the message names it.
 */
export function checkJoinAddresses(addresses: readonly string[]): readonly string[] {
  const parsed = read(addresses, "start the node", false);
  return [...new Set(parsed.map(({ host, port }) => hostPort(host, port!)))];
}

/**
 * Validates join addresses. A missing port defaults to the local node's.
 *
 * @throws {TypeError} When one is invalid; the message names it.
 */
export function joinAddresses(
  addresses: readonly string[],
  localAddress: string,
): readonly string[] {
  const localPort = splitHostPort(localAddress)!.port!;
  const parsed = read(addresses, "join", true);
  return [...new Set(parsed.map(({ host, port = localPort }) => hostPort(host, port)))];
}

function read(addresses: unknown, action: string, hasDefaultPort: boolean): readonly HostPort[] {
  if (!Array.isArray(addresses)) {
    throw new TypeError(
      `Cannot ${action} as 'addresses' must be an array: current value is ${shown(addresses)}`,
    );
  }
  const subject = "each of 'addresses'";
  return addressTexts(addresses).map((text) =>
    readAddress(text, { action, subject, hasDefaultPort })
  );
}
