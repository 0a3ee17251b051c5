import type { ClientTlsOptions } from "../../transport/http2/options.ts";

/** `fetch`, as far as it is used here. */
export type Fetch = (url: string, init: RequestInit) => Promise<Response>;

/**
 * A `fetch` that shows a certificate and trusts an authority of its own, which that of Node cannot be told. It follows no redirect and unpacks
 * nothing. Modules are asked for at the call, so that a bundle for the browser has none.
 */
export function tlsFetch(tls: ClientTlsOptions): Fetch {
  return (url, { signal, ...init }) =>
    new Promise((resolve, reject) => {
      const https = globalThis.process.getBuiltinModule("node:https");
      const { Readable, pipeline } = globalThis.process.getBuiltinModule("node:stream");
      const { method, headers, body } = new Request(url, init);
      const { ca, cert, key } = tls.certificates?.() ?? tls;
      const outgoing = https.request(url, {
        method,
        headers: Object.fromEntries(headers),
        ca,
        cert,
        key,
        rejectUnauthorized: tls.rejectUnauthorized ?? true,
        ...(tls.serverName !== undefined && { servername: tls.serverName }),
        ...(signal && { signal }),
        // Deno cannot abort a request on a connection that was used before.
        ...("Deno" in globalThis && { agent: false }),
      }, (incoming) => {
        const { statusCode: status = 502, rawHeaders } = incoming;
        try {
          const headers = new Headers();
          for (let i = 0; i < rawHeaders.length; i += 2) {
            headers.append(rawHeaders[i]!, rawHeaders[i + 1]!);
          }
          const isEmpty = method === "HEAD" || [204, 205, 304].includes(status);
          if (isEmpty) {
            incoming.resume();
          }
          const answer = isEmpty ? null : Readable.toWeb(incoming) as unknown as ReadableStream;
          resolve(new Response(answer, { status, headers }));
        } catch (error) {
          outgoing.destroy(error as Error);
        }
      });
      outgoing.on("error", reject);
      if (body === null) outgoing.end();
      else pipeline(Readable.fromWeb(body as never), outgoing, () => {});
    });
}
