/**
 * Applies a node's secret below the gossip protocol, so that it covers every protocol. Exchanges use
 * Noise, and packets use the encryption of memberlist's keyring, with keys derived from the secrets.
 *
 * @module
 */
import { decrypt, encrypt } from "../../gossip/swim/wire/transforms/encryption.ts";
import { cryptoRandom } from "../../kit/random.ts";
import { guardedTransport, type MethodFailed } from "../../transport/conn/guarded.ts";
import { secured } from "../../transport/rpc/secret.ts";
import { deriveKey } from "../../transport/secure/keys.ts";
import { routeGuardOf } from "../../transport/secure/route_guard.ts";
import type { Transport, TransportHandlers } from "../../transport/transport.ts";
import type { ResolvedNodeOptions } from "../options.ts";

/** Returns the transport that the node gossips over. `refused` gets a log message. */
export function gossipTransport(
  { transport: given, secret, acceptedSecrets }: ResolvedNodeOptions,
  failed: MethodFailed,
  refused: (from: string, message: string) => void,
): Transport {
  const transport = guardedTransport(given, failed);
  if (secret === undefined) return transport;
  const keys = [secret, ...acceptedSecrets].map((one) => deriveKey(one, "gossip packets"));
  // The node's own `random` may be seeded, which would repeat nonces.
  const sealing = { keys, key: keys[0]!, associatedData: new Uint8Array(), random: cryptoRandom() };
  let served: TransportHandlers;
  const streams = secured(transport, {
    secret,
    acceptedSecrets,
    protocol: "gossip",
    encryption: "required",
    refused,
    onPacket(bytes, from) {
      try {
        bytes = decrypt(bytes, sealing);
      } catch {
        return refused(from, "refused a packet without the cluster's secret");
      }
      served.packet(bytes, from);
    },
  });
  return {
    ...streams,
    get stats() {
      return transport.stats;
    },
    serve: (handlers) => streams.serve(served = handlers),
    send: (to, packet, options) => transport.send(to, encrypt(packet, sealing), options),
  };
}

/**
 * Closes the node's routes to the callers that it cannot authenticate. A keyring counts as a secret.
 *
 * @throws {TypeError} When it advertises beyond loopback without protection.
 */
export function guardRoutes(
  options: ResolvedNodeOptions,
  advertiseAddr: string,
  warn: (message: string) => void,
): void {
  if (options.gossip.authenticatesPeers) return;
  const guard = routeGuardOf(options.transport);
  guard?.assertProtected("start the node", advertiseAddr, options);
  guard?.protect("gossip", options, warn);
}
