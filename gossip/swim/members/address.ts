import type { Address } from "../../strategy.ts";
import { hostPort, parseIp, splitHostPort } from "../../../kit/pure/ip.ts";

/** The port that memberlist substitutes where a message carries none. */
export const DEFAULT_PORT = 7946;

/** An address as the wire carries it. */
export interface Endpoint {
  /** 4 bytes (IPv4) or 16 (IPv6). */
  readonly addr: Uint8Array;
  readonly port: number;
}

/**
 * Reads `10.0.0.1:8080` or `[2001:db8::1]:8080`. An IPv4 address written as IPv6 (`::ffff:10.0.0.1`) becomes 4 bytes, since on the
 * wire the two forms are different addresses.
 *
 * @returns `undefined` for anything else: names, zones, ports outside 1…65535.
 */
export function parseAddress(text: Address): Endpoint | undefined {
  const { host = "", port } = splitHostPort(text) ?? {};
  const ip = host.includes("%") ? undefined : parseIp(host);
  return ip && port ? { addr: new Uint8Array(ip.bytes), port } : undefined;
}

/** Formats an endpoint, IPv6 per RFC 5952. Returns `undefined` unless `addr` has 4 or 16 bytes. */
export function formatAddress(endpoint: Endpoint): Address | undefined {
  const host = formatHost(endpoint.addr);
  return host && hostPort(host, endpoint.port);
}

/** An IP address as text, without brackets. */
export function formatHost(addr: Uint8Array): string | undefined {
  if (addr.length === 4) return `${addr[0]}.${addr[1]}.${addr[2]}.${addr[3]}`;
  if (addr.length !== 16) return undefined;
  const groups = Array.from({ length: 8 }, (_, i) => (addr[i * 2]! << 8) | addr[i * 2 + 1]!);
  const { family, text } = parseIp(groups.map((group) => group.toString(16)).join(":"))!;
  return family === 4 ? `::ffff:${text}` : text;
}

/** Describes the refusal of another name at the local address. */
export function describeOwnAddress(name: string, address: Address): string {
  return `${name} is not listed, as it has this node's address ${address}: it ran here before, or two nodes have one advertiseAddr`;
}

/** Compares byte strings, treating `undefined` as empty. */
export function sameBytes(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  const length = a?.length ?? 0;
  if (length !== (b?.length ?? 0)) return false;
  for (let i = 0; i < length; i++) if (a![i] !== b![i]) return false;
  return true;
}
