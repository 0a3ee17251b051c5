/**
 * The machine's network interfaces.
 *
 * @module
 */
import { isGranted } from "../kit/environment.ts";

/** The values of `operstate` that rule out traffic. Tunnels and loopback report `unknown`. */
const DOWN = ["down", "lowerlayerdown", "notpresent", "dormant"];

/** The hardware address of a tunnel, and on Deno also that of a label such as `eth0:1`. */
const NO_MAC = "00:00:00:00:00:00";

/** A network interface, as input to `firstAddress`. */
export interface NetworkInterface {
  /** Its name, as the system spells it: `eth0`, `en0`, `Ethernet 2`. */
  readonly name: string;
  /** Its addresses in the system's order: IP, or IP with a prefix length (`10.0.0.7/24`). */
  readonly addresses: readonly string[];
}

/**
 * The machine's network interfaces that are up and have an address, in the system's order, addresses with their prefix length.
 *
 * On Deno this needs `--allow-sys=networkInterfaces`; the other runtimes need nothing. Deno also
 * lists interfaces that are down, unless it may read `/sys/class/net`, which takes `--allow-all`.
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
  return Object.entries(networkInterfaces())
    .filter(([name, addresses]) => !isDown(name, addresses?.[0]?.mac))
    .map(([name, addresses = []]) => ({
      name,
      addresses: addresses.map(({ address, cidr }) => cidr ?? address),
    }));
}

/** The name of an interface without its label, as in `eth0:1`. */
export function deviceOf(name: string): string {
  return name.split(":")[0]!;
}

function isDown(name: string, mac: string | undefined): boolean {
  if (!isGranted({ name: "read" })) return false;
  const { readFileSync } = globalThis.process.getBuiltinModule("node:fs");
  const read = (file: string): string =>
    readFileSync(`/sys/class/net/${deviceOf(name)}/${file}`, "utf8").trim();
  try {
    // `/sys` shows the network namespace that mounted it, where another device may have this name.
    return DOWN.includes(read("operstate")) && (mac === NO_MAC || read("address") === mac);
  } catch {
    return false;
  }
}
