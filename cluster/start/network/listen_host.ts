import { lookup } from "node:dns/promises";
import { abortable } from "@std/async";
import { isLoopbackAddr, parseIp, splitHostPort } from "../../../kit/pure/ip.ts";
import { memberAddress, type MemberAddressOptions } from "./member_address.ts";

/** Options of {@link listenHost}. */
export interface ListenHostOptions extends MemberAddressOptions {
  /** Whether other machines must reach the member. */
  readonly isOpen: boolean;
}

const LOOKUP_TIMEOUT_MS = 2_000;

/**
 * The wildcard or loopback address of the family that a member advertises.
 *
 * @throws {NoAddressError} When no address can be detected.
 */
export async function listenHost(
  options: ListenHostOptions,
): Promise<string> {
  const { isOpen, advertiseAddr, peers, onFallback } = options;
  if (isOpen) {
    let isOffline = false;
    const addr = await memberAddress({
      ...options,
      onFallback: onFallback && ((warning) => (isOffline = true, onFallback(warning))),
    });
    if (!isOffline) return await isIpv6(addr) ? "::" : "0.0.0.0";
  }
  const local = advertiseAddr.startsWith(":") ? peers[0] : advertiseAddr;
  return local !== undefined && await isIpv6(local) ? "::1" : "127.0.0.1";
}

/** A name counts if it has only IPv6 addresses. It need not resolve on its own machine. */
async function isIpv6(addr: string): Promise<boolean> {
  const { host } = splitHostPort(addr)!;
  const ip = parseIp(host);
  if (ip !== undefined || isLoopbackAddr(host)) return ip?.family === 6;
  try {
    const found = await abortable(
      lookup(host, { all: true }),
      AbortSignal.timeout(LOOKUP_TIMEOUT_MS),
    );
    return found.length > 0 && found.every(({ family }) => family === 6);
  } catch {
    return false;
  }
}
