/**
 * A CONNECT proxy for one `Deno.HttpClient`: the only way to let `fetch` connect to one address and expect the certificate of another name.
 *
 * @module
 */
import { createServer, type IncomingMessage } from "node:http";
import { type AddressInfo, connect, type Socket } from "node:net";

/** The destination of a {@link Tunnel}. */
export interface TunnelTarget {
  /** Host, without brackets. */
  readonly hostname: string;
  readonly port: number;
}

/** A proxy that listens on loopback. */
export interface Tunnel {
  /** The proxy's URL. */
  readonly url: string;
  /** Credentials that keep other programs from using the proxy. */
  readonly basicAuth: { readonly username: string; readonly password: string };
  /** The error of the last failed connection attempt, if any. */
  readonly failure: Error | undefined;
  /** Stops listening. Open connections continue. */
  close(): void;
}

/** Opens a tunnel, which does not terminate TLS. */
export async function tunnel(target: TunnelTarget): Promise<Tunnel> {
  const basicAuth = { username: "peer", password: crypto.randomUUID() };
  const expected = `Basic ${btoa(`${basicAuth.username}:${basicAuth.password}`)}`;
  let failure: Error | undefined;
  const server = createServer((_request, response) => response.writeHead(405).end());
  server.on("connect", (request: IncomingMessage, inside: Socket) => {
    inside.on("error", () => {});
    if (request.headers["proxy-authorization"] !== expected) {
      inside.end("HTTP/1.1 407 Proxy Authentication Required\r\n\r\n");
      return;
    }
    const outside = connect(target.port, target.hostname);
    outside.setNoDelay(true);
    inside.setNoDelay(true);
    let connected = false;
    outside.on("error", (error: Error) => {
      if (!connected) failure = error;
    });
    outside.once("connect", () => {
      connected = true;
      inside.write("HTTP/1.1 200 OK\r\n\r\n");
      outside.pipe(inside);
      inside.pipe(outside);
    });
    outside.on("close", () => inside.destroy());
    inside.on("close", () => outside.destroy());
  });
  await new Promise<void>((resolve, reject) => {
    server.once("error", reject);
    server.listen(0, "127.0.0.1", resolve);
  });
  server.unref();
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    basicAuth,
    get failure() {
      return failure;
    },
    close: () => void server.close(),
  };
}
