import type { Clock } from "../../../kit/clock.ts";
import { Protocols } from "../../../transport/protocols/protocols.ts";
import type { Transport } from "../../../transport/transport.ts";
import { JsonRpc } from "../../../transport/rpc/json/json_rpc.ts";

/** Options of {@link assertOwnAddress}. */
export interface OwnAddressOptions {
  /** This process's id. */
  readonly processId: string;
  readonly clock: Clock;
  readonly newTransport: () => Transport;
}

/** Workers that share a port receive its connections in turn or at random. */
const CONNECTIONS = 8;
const TIMEOUT_MS = 3_000;

/**
 * Checks that the advertised address leads to this process. A timeout proves nothing, since not
 * every machine reaches its own public address.
 *
 * @throws {Error} When another process responds.
 */
export async function assertOwnAddress(
  addr: string,
  { processId, clock, newTransport }: OwnAddressOptions,
): Promise<void> {
  const responses = await Promise.all(Array.from({ length: CONNECTIONS }, async () => {
    const protocols = new Protocols(newTransport());
    const rpc = new JsonRpc({
      transport: protocols.transport("cluster"),
      clock,
      handle: () => Promise.resolve(),
    });
    const response = await rpc.request(addr, { type: "who" }, { timeoutMs: TIMEOUT_MS }).catch(
      () => processId,
    );
    rpc.close();
    protocols.close().catch(() => {});
    return response;
  }));
  if (responses.every((response) => response === processId)) return;
  throw new Error(
    `${addr} is answered by another process: give each worker a port of its own, or correct advertiseAddr (CK_ADVERTISE)`,
  );
}
