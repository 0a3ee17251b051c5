/**
 * Validates member addresses. Peers dial the configured address, so a wrong one loses a voter.
 *
 * @module
 */
import { hostPort, isUnspecified, parseIp, splitHostPort } from "../kit/pure/ip.ts";
import type { NodeId } from "./core/entry.ts";

/** Returns the canonical form of an address. */
export function canonicalAddress(address: string): string {
  const { host, port } = splitHostPort(address) ?? {};
  if (host === undefined || port === undefined) return address;
  return hostPort(parseIp(host)?.text ?? host.toLowerCase().replace(/\.$/, ""), port);
}

/** Returns the reason an address cannot be dialed, or `undefined`. */
export function addressProblem(address: string): string | undefined {
  const { host, port } = (typeof address === "string" && splitHostPort(address)) || {};
  if (host === undefined || port === undefined) {
    return `an address must be host:port: current value is ${address}`;
  }
  const ip = parseIp(host);
  if (ip === undefined && /^[\d.]+$/.test(host)) {
    return `an address must have a host name or a complete IP address: current value is ${address}`;
  }
  if (ip !== undefined && isUnspecified(ip)) {
    return `an address must be one that others can dial, not a wildcard: current value is ${address}`;
  }
  return undefined;
}

/** Describes the first invalid or duplicate address, if any. */
export function addressListProblem(
  members: Iterable<readonly [NodeId, string]>,
): string | undefined {
  const taken = new Map<string, NodeId>();
  for (const [id, address] of members) {
    const problem = addressProblem(address);
    if (problem !== undefined) return `${problem}, of ${id}`;
    const other = taken.get(canonicalAddress(address));
    if (other !== undefined) {
      return `each member must have an address of its own: ${other} and ${id} share ${address}`;
    }
    taken.set(canonicalAddress(address), id);
  }
  return undefined;
}
