/**
 * Diagnoses unusable certificates. Handshake errors often report only a disconnect, or do not
 * identify the certificate.
 *
 * @module
 */
import type { TLSSocket } from "node:tls";
import { hostPort } from "../../kit/pure/ip.ts";
import { nodeCrypto } from "../../kit/node_crypto.ts";
import { isTrusted, rememberVerified } from "./resumed_session.ts";

/** Extended key usages (RFC 5280 §4.2.1.12), DER. */
const USAGES = {
  server: [0x06, 0x08, 0x2b, 0x06, 0x01, 0x05, 0x05, 0x07, 0x03, 0x01],
  client: [0x06, 0x08, 0x2b, 0x06, 0x01, 0x05, 0x05, 0x07, 0x03, 0x02],
  any: [0x06, 0x04, 0x55, 0x1d, 0x25, 0x00],
};
const EXTENSION = [0x06, 0x03, 0x55, 0x1d, 0x25];
const OCTETS = 0x04;

/** Maximum length of a subject in an error message. */
const MAX_NAME_LENGTH = 200;

/** A certificate's display name and its problem, if any. */
export interface Diagnosis {
  /** The subject, quoted and on one line. */
  readonly name: string;
  /** The problem as a verb phrase, or `undefined` if none was found. */
  readonly fault: string | undefined;
}

/** Checks the validity period and key usage of a PEM or DER leaf certificate. */
export function diagnose(
  certificate: string | Uint8Array,
  role: "client" | "server",
  now: number = Date.now(),
): Diagnosis {
  const { subject, validFrom, validTo, raw } = new (nodeCrypto().X509Certificate)(certificate);
  const line = (subject ?? "").replace(/\p{C}+/gu, ", ").slice(0, MAX_NAME_LENGTH);
  const name = `'${line}'`;
  const [from, to] = [Date.parse(validFrom), Date.parse(validTo)];
  if (to < now) return { name, fault: `expired on ${new Date(to).toISOString()}` };
  if (from > now) return { name, fault: `is not valid before ${new Date(from).toISOString()}` };
  const usages = usagesOf(raw);
  const fits = usages === undefined || includes(usages, USAGES[role]) ||
    includes(usages, USAGES.any);
  return { name, fault: fits ? undefined : `is not valid for ${role}s (extendedKeyUsage)` };
}

/**
 * Returns the reason for rejecting a mutual TLS client, or `undefined` if it is authorized.
 *
 * @param ca The authorities that the server trusts now.
 */
export function refusalOf(socket: TLSSocket, ca: string | undefined): Error | undefined {
  const from = hostPort(socket.remoteAddress ?? "unknown", socket.remotePort ?? 0);
  const raw = socket.getPeerCertificate()?.raw as Uint8Array | undefined;
  // On Node 26.0.0, `authorized` is true for a resumed session without a certificate.
  if (raw === undefined) {
    return Object.assign(new Error(`Cannot admit ${from} as it presented no certificate`), {
      code: "ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE",
    });
  }
  if (isVerified(socket, raw, ca)) return undefined;
  const { name, fault } = diagnoseUntrusted(raw);
  const code = String(socket.authorizationError ?? "CERT_UNTRUSTED");
  const reason = fault ?? `is not signed by a CA in 'tls.ca' (${code})`;
  return Object.assign(new Error(`Cannot admit ${from} as its certificate ${name} ${reason}`), {
    code,
  });
}

function isVerified(socket: TLSSocket, raw: Uint8Array, ca: string | undefined): boolean {
  if (!socket.authorized || !("Deno" in globalThis)) return socket.authorized;
  if (socket.isSessionReused()) {
    return diagnoseUntrusted(raw).fault === undefined &&
      isTrusted(socket.getPeerCertificate(true), ca);
  }
  rememberVerified(raw, ca);
  return true;
}

/** The likely reason why a server disconnected after the handshake without an alert. */
export function rejectionHint(own: string | undefined): string {
  if (own === undefined) return "that requires a client certificate, which is missing from 'tls'";
  const { name, fault } = diagnose(own, "client");
  return `that refuses the certificate ${name}${fault === undefined ? "" : `, which ${fault}`}`;
}

/**
 * Adds any problem with the local certificate to a handshake error, since clients that reject it
 * often just disconnect.
 */
export function withLocalFault(error: Error, own: string | undefined): Error {
  const { name, fault } = own === undefined ? NO_DIAGNOSIS : diagnose(own, "server");
  if (fault === undefined) return error;
  const { code } = error as { code?: unknown };
  const message =
    `A handshake failed, and the local certificate ${name} ${fault}: ${error.message}`;
  return Object.assign(new Error(message, { cause: error }), code === undefined ? {} : { code });
}

const NO_DIAGNOSIS: Diagnosis = { name: "", fault: undefined };

/** An untrusted client's certificate may not parse. */
function diagnoseUntrusted(raw: Uint8Array): Diagnosis {
  try {
    return diagnose(raw, "client");
  } catch {
    return { name: "''", fault: "cannot be read" };
  }
}

/** The usages that a certificate is limited to. `X509Certificate.keyUsage` is something else on Deno. */
function usagesOf(der: Uint8Array): Uint8Array | undefined {
  const found = indexOf(der, EXTENSION);
  if (found < 0) return undefined;
  let at = found + EXTENSION.length;
  if (der[at] === 0x01) at += 3; // critical
  if (der[at] !== OCTETS) return undefined;
  const length = der[at + 1]!;
  return length < 0x80 ? der.subarray(at + 2, at + 2 + length) : der.subarray(at + 2);
}

function includes(der: Uint8Array, part: readonly number[]): boolean {
  return indexOf(der, part) >= 0;
}

function indexOf(der: Uint8Array, part: readonly number[]): number {
  return der.findIndex((_, at) => part.every((byte, i) => der[at + i] === byte));
}
