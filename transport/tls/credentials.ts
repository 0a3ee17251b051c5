/**
 * Validates keys and certificates when they are configured, before any handshake.
 *
 * @module
 */
import { suggestion } from "../../kit/pure/nearest.ts";
import type { X509Certificate } from "node:crypto";
import { nodeCrypto } from "../../kit/node_crypto.ts";
import { reportHandshake } from "../server/guard.ts";
import type { ServerTlsOptions } from "../server/listen_types.ts";
import type { ClientTlsOptions, TlsCredentials } from "../http2/options.ts";
import { withoutMarks } from "./current_credentials.ts";

type Kinds<Options> = { readonly [Option in keyof Required<Options>]: string };

const credentials: Kinds<TlsCredentials> & { readonly certificates: string } = {
  ca: "string",
  cert: "string",
  key: "string",
  certificates: "function",
};
const clientOptionTypes: Kinds<ClientTlsOptions> = {
  ...credentials,
  serverName: "string",
  rejectUnauthorized: "boolean",
};
const serverOptionTypes: Kinds<ServerTlsOptions> = {
  ...credentials,
  requestClientCert: "boolean",
  onHandshakeFailed: "function",
};

/**
 * Checks that the PEM strings parse and that the key matches the certificate. Trust and expiry
 * are checked only during a handshake.
 *
 * @param tls The options to validate.
 * @param action The operation to name in the error message.
 * @throws {TypeError} When a field is invalid; the message names it.
 */
export function checkClientTls(tls: ClientTlsOptions, action = "create a transport"): void {
  attempt(action, () => {
    checkKinds(tls, clientOptionTypes);
    check(tls.certificates === undefined ? "tls" : "tls.certificates()", loadCredentials(tls));
  });
}

/** Compares by content, since a callback may reread its files on every call. */
export function sameCredentials(
  a: TlsCredentials | undefined,
  b: TlsCredentials | undefined,
): boolean {
  return a === b || a !== undefined && b !== undefined &&
      a.ca === b.ca && a.cert === b.cert && a.key === b.key;
}

/** A server's certificates, validated at startup and on each renewal. */
export class ServerCertificates {
  readonly #tls: ServerTlsOptions;
  #seen: TlsCredentials | undefined;
  #current: TlsCredentials;

  /** @throws {TypeError} Like {@link checkClientTls}, and when the certificate is missing. */
  constructor(tls: ServerTlsOptions) {
    this.#tls = tls;
    this.#current = attempt("listen", () => {
      checkKinds(tls, serverOptionTypes);
      return this.#load();
    });
  }

  /** The latest valid credentials. */
  get current(): TlsCredentials {
    return this.#current;
  }

  /**
   * Reloads the credentials. It runs on every connection and never throws: invalid credentials and
   * errors from `use` go to `onHandshakeFailed`.
   */
  renew(use: (credentials: TlsCredentials) => void): void {
    try {
      const next = attempt("renew the certificates", () => this.#load());
      if (next === this.#current) return;
      use(next);
      this.#current = next;
    } catch (error) {
      reportHandshake(this.#tls, error as Error);
    }
  }

  #load(): TlsCredentials {
    const next = loadCredentials(this.#tls);
    if (sameCredentials(next, this.#seen)) return this.#current;
    this.#seen = next;
    const where = this.#tls.certificates === undefined ? "tls" : "tls.certificates()";
    check(where, next);
    if (next.cert === undefined) throw new ValidationError(`'${where}.cert' must be given`);
    return next;
  }
}

/** A validation failure, which {@link attempt} prefixes with the failed operation. */
class ValidationError extends Error {}

function attempt<T>(action: string, act: () => T): T {
  try {
    return act();
  } catch (error) {
    if (!(error instanceof ValidationError)) throw error;
    const { message, cause } = error;
    throw new TypeError(
      `Cannot ${action} as ${message}`,
      cause === undefined ? undefined : { cause },
    );
  }
}

function checkKinds(tls: object, kinds: Readonly<Record<string, string>>): void {
  for (const [option, value] of Object.entries(tls)) {
    if (!Object.hasOwn(kinds, option)) {
      throw new ValidationError(
        `there is no option 'tls.${option}': known are ${Object.keys(kinds).join(", ")}` +
          suggestion(option, Object.keys(kinds), "tls."),
      );
    }
    // Omit the value, which may be a private key.
    if (value !== undefined && typeof value !== kinds[option]) {
      throw new ValidationError(`'tls.${option}' must be a ${kinds[option]}`);
    }
  }
}

function loadCredentials(tls: ClientTlsOptions | ServerTlsOptions): TlsCredentials {
  if (tls.certificates === undefined) return withoutMarks(tls);
  let given: unknown;
  try {
    given = tls.certificates();
  } catch (cause) {
    throw new ValidationError(`'tls.certificates' must return certificates: ${reasonOf(cause)}`, {
      cause,
    });
  }
  if (typeof given !== "object" || given === null || "then" in given) {
    throw new ValidationError(
      "'tls.certificates()' must return an object synchronously, since it is called on every use",
    );
  }
  return withoutMarks(given);
}

function check(where: string, { ca, cert, key }: TlsCredentials): void {
  if (ca !== undefined) certificates(`${where}.ca`, ca);
  const chain = cert === undefined ? undefined : certificates(`${where}.cert`, cert);
  if ((cert === undefined) !== (key === undefined)) {
    throw new ValidationError(
      `'${where}.cert' and '${where}.key' must be set together: current value has only one`,
    );
  }
  if (key === undefined || chain === undefined) return;
  const privateKey = parsed(
    `${where}.key`,
    "a private key",
    () => nodeCrypto().createPrivateKey(key),
  );
  if (!chain[0]!.checkPrivateKey(privateKey)) {
    throw new ValidationError(
      `'${where}.key' must be the key of the first certificate in '${where}.cert'`,
    );
  }
}

function certificates(option: string, pem: string): readonly X509Certificate[] {
  return parsed(option, "certificates", () => parseCertificates(pem));
}

/** @throws {Error} When the string holds no certificate, or a malformed one. */
export function parseCertificates(pem: string): readonly X509Certificate[] {
  const blocks = pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g);
  if (blocks === null) throw new Error("no certificate was found");
  const { X509Certificate } = nodeCrypto();
  return blocks.map((block) => new X509Certificate(block));
}

/** The text itself is never quoted: it may be a key. */
function parsed<T>(option: string, what: string, parse: () => T): T {
  try {
    return parse();
  } catch (cause) {
    throw new ValidationError(`'${option}' must hold ${what} as PEM: ${reasonOf(cause)}`, {
      cause,
    });
  }
}

function reasonOf(cause: unknown): string {
  return cause instanceof Error ? cause.message : String(cause);
}
