/**
 * Chooses an address to advertise from the machine's network interfaces.
 *
 * @module
 */
import { isLinkLocal, isLoopback, parseIp } from "../kit/pure/ip.ts";
import type { Ip } from "../kit/pure/ip.ts";
import { NoAddressError } from "./no_address_error.ts";
import type { PassedOver } from "./no_address_error.ts";
import { deviceOf, type NetworkInterface, systemInterfaces } from "./system_interfaces.ts";

/** Options of {@link firstAddress}. */
export interface FirstAddressOptions {
  /**
   * Considers only these interfaces, in this order. Unknown names are skipped.
   *
   * @default {[]} all interfaces, in the system's order
   */
  readonly names?: readonly string[];
  /**
   * Look only at interfaces whose name this accepts; applied after `names`.
   *
   * @default {() => true}
   */
  readonly accepts?: (name: string) => boolean;
  /**
   * Look only at addresses of this family.
   *
   * @default {undefined} both; IPv4 is preferred
   */
  readonly family?: 4 | 6;
}

const RANKS = 4;

/** Lower is better: IPv4, IPv6, link-local IPv4, link-local IPv6. */
function rank(ip: Ip): number {
  return (isLinkLocal(ip) ? 2 : 0) + (ip.family === 4 ? 0 : 1);
}

function ipOf(address: string): Ip | undefined {
  return parseIp(address.split("/")[0] ?? "");
}

function hasLoopbackAddress({ addresses }: NetworkInterface): boolean {
  return addresses.map(ipOf).some((ip) => ip !== undefined && isLoopback(ip));
}

function bestOf(
  { name, addresses }: NetworkInterface,
  family: 4 | 6 | undefined,
  passedOver: PassedOver[],
): Ip | undefined {
  let best: Ip | undefined;
  for (const address of addresses) {
    const pass = (reason: string) =>
      passedOver.push({ source: `interface ${name}`, address, reason });
    const ip = ipOf(address);
    if (ip === undefined) pass("not an IP address");
    else if (isLoopback(ip)) pass("loopback");
    else if (family !== undefined && ip.family !== family) pass(`not IPv${family}`);
    else if (best === undefined || rank(ip) < rank(best)) best = ip;
  }
  return best;
}

/**
 * The best address of the given interfaces, by the rules of ckit's `advertise.FirstAddress`:
 *
 * 1. an IPv4 address that is not link-local: the first one found ends the search;
 * 2. an IPv6 address that is not link-local;
 * 3. a link-local IPv4 address (`169.254.0.0/16`);
 * 4. a link-local IPv6 address (`fe80::/10`, without its zone);
 * 5. unlike in ckit, only then an address on the loopback interface, such as a load balancer's shared one.
 *
 * Loopback addresses are never selected. As in ckit, a tie goes to the first address of one
 * interface, and under rules 2 to 4 to the last interface. No interface name is preferred: list
 * those that you trust in `names`.
 *
 * @param interfaces The default is the machine's, for which Deno needs `--allow-sys=networkInterfaces`.
 * @returns The IP address; IPv6 in canonical form, without brackets.
 * @throws {NoAddressError} When no address is usable. It lists each one and why it was rejected.
 *
 * @example Usage
 * ```ts
 * import { firstAddress } from "@ck/cluster/advertise";
 * import { assertEquals } from "@std/assert";
 *
 * const interfaces = [
 *   { name: "lo", addresses: ["127.0.0.1/8", "::1/128"] },
 *   { name: "eth0", addresses: ["fe80::1/64", "2001:db8::7/64"] },
 *   { name: "eth1", addresses: ["10.0.0.7/24"] },
 * ];
 * assertEquals(firstAddress(interfaces), "10.0.0.7");
 * assertEquals(firstAddress(interfaces, { family: 6 }), "2001:db8::7");
 * ```
 */
export function firstAddress(
  interfaces: readonly NetworkInterface[] = systemInterfaces(),
  options: FirstAddressOptions = {},
): string {
  const { names = [], accepts = () => true, family } = options;
  const passedOver: PassedOver[] = [];
  const byName = new Map(interfaces.map((entry) => [entry.name, entry]));
  const loopbackDevices = interfaces.filter(hasLoopbackAddress).map(({ name }) => deviceOf(name));
  let best: { readonly text: string; readonly rank: number } | undefined;
  for (const name of names.length > 0 ? names : byName.keys()) {
    const entry = byName.get(name);
    const source = `interface ${name}`;
    if (entry === undefined) {
      passedOver.push({ source, reason: "no such interface" });
      continue;
    }
    if (!accepts(name)) {
      passedOver.push({ source, reason: "excluded by its name" });
      continue;
    }
    if (entry.addresses.length === 0) passedOver.push({ source, reason: "has no address" });
    const candidate = bestOf(entry, family, passedOver);
    if (candidate === undefined) continue;
    const own = rank(candidate) + (loopbackDevices.includes(deviceOf(name)) ? RANKS : 0);
    if (own === 0) return candidate.text;
    if (best === undefined || own <= best.rank) best = { text: candidate.text, rank: own };
  }
  if (best !== undefined) return best.text;
  if (byName.size === 0) passedOver.push({ source: "interfaces", reason: "there are none" });
  throw new NoAddressError(passedOver);
}
