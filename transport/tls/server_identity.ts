/**
 * Tells `node:tls` whom a client expects in a server's certificate. The built-in modules are loaded
 * on use, since most members have no TLS.
 *
 * @module
 */
import type { ConnectionOptions, PeerCertificate } from "node:tls";
import { nodeCrypto } from "../../kit/node_crypto.ts";

/** Returns 4 or 6 for an IP address, and 0 for a name. */
function ipVersionOf(host: string): number {
  return globalThis.process.getBuiltinModule("node:net").isIP(host);
}

/**
 * Verifies that a certificate matches a host. Some releases of Node 26, such as 26.4.0, fail to
 * match IPv6 addresses (nodejs/node#64144).
 */
export function identityFault(host: string, certificate: PeerCertificate): Error | undefined {
  const isNamed = ipVersionOf(host) === 6 &&
    new (nodeCrypto().X509Certificate)(certificate.raw).checkIP(host);
  if (isNamed) return undefined;
  return globalThis.process.getBuiltinModule("node:tls").checkServerIdentity(host, certificate);
}

/** The options for a `serverName`. SNI allows no IP address, so one is checked without being sent. */
export function expecting(serverName: string): ConnectionOptions {
  return ipVersionOf(serverName) === 0 ? { servername: serverName } : {
    servername: "",
    checkServerIdentity: (_, certificate) => identityFault(serverName, certificate),
  };
}
