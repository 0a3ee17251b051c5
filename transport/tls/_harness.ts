import type { Buffer } from "node:buffer";
import { readFileSync } from "node:fs";
import { connect } from "node:tls";
import { fileURLToPath } from "node:url";

/** The path of a file in `tests/testdata/tls`. */
export function pemPath(name: string): string {
  return fileURLToPath(new URL(`../../tests/testdata/tls/${name}.pem`, import.meta.url));
}

export function pem(name: string): string {
  return readFileSync(pemPath(name), "utf8");
}

/** The clients that a server with `ca.pem` must refuse. */
export const STRANGERS: Readonly<Record<string, Parameters<typeof tlsClient>>> = {
  "no certificate": [],
  "self-signed": ["self-signed"],
  "another CA": ["node-old-cert", "node-old-key"],
};

/** A client that reports whether a port on loopback responds. It resumes its latest session. */
export function tlsClient(
  cert?: string,
  key = "node-key",
): (server: { readonly port: number }) => Promise<boolean> {
  const own = cert === undefined ? {} : { cert: pem(cert), key: pem(key) };
  if ("Deno" in globalThis) {
    // There, only `fetch` resumes sessions.
    const client = Deno.createHttpClient({ caCerts: [pem("ca")], http2: false, ...own });
    const init = { client, method: "HEAD", headers: { connection: "close" } };
    return ({ port }) => fetch(`https://127.0.0.1:${port}/`, init).then(() => true, () => false);
  }
  let session: Buffer | undefined;
  return ({ port }) =>
    new Promise((resolve) => {
      let isServed = false;
      connect({ host: "127.0.0.1", port, ca: pem("ca"), session, ...own })
        .on("session", (latest) => void (session = latest))
        .on("data", () => void (isServed = true))
        .on("error", () => {})
        .on("close", () => resolve(isServed))
        .write("GET / HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n");
    });
}
