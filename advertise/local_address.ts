/**
 * Finds the source address that the routing table selects for a destination.
 *
 * @module
 */
import { isUnspecified, parseIp, samePrefix } from "../kit/pure/ip.ts";
import { type NetworkInterface, systemInterfaces } from "./system_interfaces.ts";
import { loadModule } from "../kit/load_module.ts";

/** The destination of a route. */
export interface RouteTarget {
  /** The IP address, IPv6 without brackets. */
  readonly host: string;
  /** The port, 1 to 65535. */
  readonly port: number;
}

/** Options of {@link localAddressTo}. */
export interface LocalAddressOptions {
  /** Aborts the TCP handshake, which is the last resort. */
  readonly signal?: AbortSignal;
  /**
   * The interfaces whose subnets are compared if a UDP socket reports no address. The default is
   * the machine's.
   */
  readonly interfaces?: readonly NetworkInterface[];
}

/**
 * Connecting a UDP socket sends nothing, and only makes the kernel choose a route. Deno cannot use
 * this: it reports the bound address `0.0.0.0`, and exits if `--allow-net` is limited to some
 * addresses.
 */
async function udpAddress({ host, port }: RouteTarget): Promise<string> {
  const { createSocket } = await loadModule("node:dgram", () => import("node:dgram"));
  return await new Promise((resolve, reject) => {
    const socket = createSocket(host.includes(":") ? "udp6" : "udp4");
    const finish = (error: Error | undefined) => {
      try {
        if (error !== undefined) reject(error);
        else resolve(socket.address().address);
      } catch (cause) {
        reject(cause);
      } finally {
        socket.close();
      }
    };
    socket.once("error", finish);
    socket.connect(port, host, () => finish(undefined));
  });
}

/** Without permission to list interfaces, the TCP handshake still finds the address. */
function permittedInterfaces(): readonly NetworkInterface[] {
  try {
    return systemInterfaces();
  } catch {
    return [];
  }
}

function subnetAddress(
  { host }: RouteTarget,
  interfaces: readonly NetworkInterface[],
): string | undefined {
  const target = parseIp(host);
  let best: { readonly bits: number; readonly text: string } | undefined;
  for (const address of interfaces.flatMap((entry) => entry.addresses)) {
    const [text = "", digits] = address.split("/");
    const own = parseIp(text);
    if (target === undefined || own === undefined || digits === undefined) continue;
    const bits = Number(digits);
    if (samePrefix(own, target, bits) && bits > (best?.bits ?? -1)) best = { bits, text: own.text };
  }
  return best?.text;
}

async function tcpAddress(
  { host, port }: RouteTarget,
  signal: AbortSignal | undefined,
): Promise<string> {
  const { connect } = await loadModule("node:net", () => import("node:net"));
  signal?.throwIfAborted();
  return await new Promise((resolve, reject) => {
    const socket = connect({ host, port });
    const abort = () => finish(signal?.reason);
    const finish = (error?: unknown) => {
      signal?.removeEventListener("abort", abort);
      const { localAddress } = socket;
      socket.destroy();
      if (error === undefined && localAddress !== undefined) resolve(localAddress);
      else reject(error ?? new Error("the socket has no local address"));
    };
    signal?.addEventListener("abort", abort, { once: true });
    socket.on("error", finish);
    socket.once("connect", () => finish());
  });
}

/**
 * Returns the local address from which the system would reach `target`.
 *
 * It connects a UDP socket, which sends nothing, and reads its address. Deno does not report that
 * address, so there it uses the interface whose subnet contains the target, or else one TCP
 * handshake with the target.
 *
 * @returns The IP address, IPv6 without brackets.
 * @throws {Error} When no route is found; or the reason of `signal`.
 */
export async function localAddressTo(
  target: RouteTarget,
  options: LocalAddressOptions = {},
): Promise<string> {
  const { signal, interfaces } = options;
  signal?.throwIfAborted();
  if (!("Deno" in globalThis)) {
    const address = parseIp(await udpAddress(target));
    if (address !== undefined && !isUnspecified(address)) return address.text;
  }
  return subnetAddress(target, interfaces ?? permittedInterfaces()) ??
    await tcpAddress(target, signal);
}
