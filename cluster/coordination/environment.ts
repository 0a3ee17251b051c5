import { advertiseAddress } from "../../advertise/mod.ts";
import { systemClockOf } from "../../kit/clock.ts";
import type { KeepAlive } from "../../kit/keep_alive.ts";
import { hostPort, splitHostPort } from "../../kit/pure/ip.ts";
import { nextTurn } from "../../kit/scheduling/next_turn.ts";
import { cryptoRandom } from "../../kit/random.ts";
import type { Environment } from "./strategy.ts";

/** The system's clocks and randomness. */
export function systemEnvironment(keepAlive?: KeepAlive): Environment {
  return {
    clock: systemClockOf(keepAlive),
    wallMs: () => Date.now(),
    random: cryptoRandom(),
    defer: nextTurn,
  };
}

/** Where the others reach this member. @throws {NoAddressError} When only the port is given, and the host cannot be found. */
export async function reachableAt(
  advertiseAddr: string,
  seeds: readonly string[],
  signal: AbortSignal | undefined,
): Promise<string> {
  const { host, port } = splitHostPort(advertiseAddr.replace(/^:/, "host:"))!;
  if (!advertiseAddr.startsWith(":")) return hostPort(host, port!);
  return await advertiseAddress({
    port: port!,
    ...(seeds.length > 0 && { seeds }),
    ...(signal !== undefined && { signal }),
  });
}
