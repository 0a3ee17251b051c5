/**
 * The `fetch` of HTTP/2 links on Deno. An application may replace the global one, as undici's
 * `install()` does. That one ignores the option `client`, and with it the peer's TLS settings.
 *
 * @module
 */
import type { Client } from "./client.ts";
import { NoHttp2ClientError } from "./connect_failure.ts";

/** The global `fetch` at the time of this package's import. */
export const importedFetch: typeof fetch = globalThis.fetch;

let isDenos: Promise<boolean> | undefined;

/** Whether {@link importedFetch} is Deno's, or passes its options on to it. Deno's refuses an invalid `client`. */
export function hasDenoFetch(): Promise<boolean> {
  return isDenos ??= (async () => {
    try {
      await (await importedFetch("data:,", { client: {} } as RequestInit)).body?.cancel();
      return false;
    } catch (error) {
      return /client/i.test(`${error}`);
    }
  })();
}

/** Stands in without Deno's `fetch`, so that the transport uses HTTP/1.1. */
export class NoHttp2Client implements Client {
  connect(address: string): Promise<never> {
    const message =
      `Cannot use HTTP/2 with ${address} as Deno's fetch was replaced: import @ck/cluster first`;
    return Promise.reject(new NoHttp2ClientError(address, message));
  }

  close(): void {}
}
