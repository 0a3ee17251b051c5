import type { ClientTlsOptions, TlsCredentials } from "../http2/options.ts";

/** The credentials for a new connection. */
export function currentCredentials(tls: ClientTlsOptions | undefined): TlsCredentials | undefined {
  return tls && withoutMarks(tls.certificates?.() ?? tls);
}

/** `readFile(path, "utf8")` keeps a byte-order mark, which Deno and Bun do not accept in PEM. */
export function withoutMarks({ ca, cert, key }: TlsCredentials): TlsCredentials {
  const given = Object.entries({ ca, cert, key }).filter(([, pem]) => pem !== undefined);
  return Object.fromEntries(
    given.map((
      [name, pem],
    ) => [name, typeof pem === "string" ? pem.replaceAll("\ufeff", "") : pem]),
  );
}
