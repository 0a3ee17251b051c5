/**
 * The machine's network interfaces.
 *
 * @module
 */

/** A network interface, as input to `firstAddress`. */
export interface NetworkInterface {
  /** Its name, as the system spells it: `eth0`, `en0`, `Ethernet 2`. */
  readonly name: string;
  /** Its addresses in the system's order: IP, or IP with a prefix length (`10.0.0.7/24`). */
  readonly addresses: readonly string[];
}

/**
 * The machine's network interfaces that have an address, in the system's order, addresses with their prefix length.
 *
 * On Deno this needs `--allow-sys=networkInterfaces`; the other runtimes need nothing.
 *
 * @throws {Error} The runtime's error if the listing is not permitted (Deno: `NotCapable`).
 *
 * @example Usage
 * ```ts
 * import { systemInterfaces } from "@ck/cluster/advertise";
 * import { assert } from "@std/assert";
 *
 * assert(systemInterfaces().every(({ addresses }) => addresses.length > 0));
 * ```
 */
export function systemInterfaces(): readonly NetworkInterface[] {
  const { networkInterfaces } = globalThis.process.getBuiltinModule("node:os");
  return Object.entries(networkInterfaces()).map(([name, addresses = []]) => ({
    name,
    addresses: addresses.map(({ address, cidr }) => cidr ?? address),
  }));
}
