import { connect, type Socket } from "node:net";
import { splitHostPort } from "../../kit/pure/ip.ts";
import type { ClientTlsOptions, TlsCredentials } from "../http2/options.ts";
import { UnreachableError } from "../transport.ts";
import { loadModule } from "../../kit/load_module.ts";

/** Begins to connect a socket. @throws {UnreachableError} When the address is malformed. */
export type Connector = (to: string, credentials: TlsCredentials | undefined) => Socket;

/** The {@link Connector} for cleartext. */
export function connectTcp(to: string): Socket {
  return connect(targetOf(to));
}

/** Loads `node:tls` only if it is needed. */
export async function connectorFor(tls: ClientTlsOptions | undefined): Promise<Connector> {
  if (tls === undefined) return connectTcp;
  const [secure, { tlsOptions }] = await Promise.all([
    loadModule("node:tls", () => import("node:tls")),
    loadModule("transport/http2/node_client", () => import("../http2/node_client.ts")),
  ]);
  return (to, credentials) => secure.connect({ ...targetOf(to), ...tlsOptions(tls, credentials) });
}

function targetOf(to: string): { host: string; port: number } {
  const { host, port } = splitHostPort(to) ?? {};
  // The address also goes into a `host` header.
  if (!host || !port || /[^!-~]/.test(to)) throw new UnreachableError(to, `Cannot dial ${to}`);
  return { host, port };
}
