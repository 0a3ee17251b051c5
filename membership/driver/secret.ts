/**
 * Applies a node's secret below the gossip protocol, so that it covers every protocol. Exchanges use
 * Noise, and packets use the encryption of memberlist's keyring, with keys derived from the secrets.
 *
 * @module
 */
import { decrypt, encrypt } from "../../gossip/swim/wire/transforms/encryption.ts";
import { cryptoRandom } from "../../kit/random.ts";
import { warnIfShort } from "../../kit/secrets.ts";
import { secured } from "../../transport/rpc/secret.ts";
import { deriveKey } from "../../transport/secure/keys.ts";
import { routeGuardOf } from "../../transport/secure/route_guard.ts";
import type { Transport, TransportHandlers } from "../../transport/transport.ts";
import type { ResolvedNodeOptions } from "../options.ts";

/** Returns the transport that the node gossips over. `refused` gets a log message. */
export function gossipTransport(
  { transport, secret, acceptedSecrets }: ResolvedNodeOptions,
  refused: (from: string, message: string) => void,
): Transport {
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

/** Warns about a short secret, or about routes that admit anyone. */
export function warnAboutSecret(
  { transport, secret, gossip }: ResolvedNodeOptions,
  advertiseAddr: string,
  warn: (message: string) => void,
): void {
  if (secret !== undefined) warnIfShort(secret, warn);
  else if (!gossip.authenticatesPeers) {
    routeGuardOf(transport)?.warnIfOpen("gossip", advertiseAddr, warn);
  }
}
