/**
 * Verifies the client of a resumed TLS session. Deno (2.8.0 to at least 2.9.6) reports it as
 * authorized without a check, even if the session comes from another server of the process, or from
 * before a change of `ca`. No option turns resumption off there.
 *
 * @module
 */
import type { DetailedPeerCertificate } from "node:tls";
import { nodeCrypto } from "../../kit/node_crypto.ts";
import { parseCertificates } from "./credentials.ts";
import { trimOldest } from "../../kit/pure/trim_oldest.ts";

/** A root is its own issuer, so a chain need not end. */
const MAX_CHAIN_LENGTH = 8;
const MAX_VERIFIED = 4_096;

/** Pairs of a certificate and a `ca`. Deno's `verify()` lacks algorithms that its handshake has. */
const verified = new Set<string>();

/** Records that a full handshake has verified a DER certificate against `ca`. */
export function rememberVerified(raw: Uint8Array, ca: string | undefined): void {
  trimOldest(verified.add(digestOf(raw, ca)), MAX_VERIFIED);
}

/** Whether `ca` vouches for a resumed session's certificate. The caller checks its dates and usage. */
export function isTrusted(leaf: DetailedPeerCertificate, ca: string | undefined): boolean {
  return verified.has(digestOf(leaf.raw, ca)) || ca !== undefined && chainsTo(leaf, ca);
}

function digestOf(raw: Uint8Array, ca = ""): string {
  return nodeCrypto().createHash("sha256").update(raw).update(ca).digest("base64");
}

/** Whether signatures lead from a certificate, through unexpired CAs, to one in the PEM string `ca`. */
function chainsTo(leaf: DetailedPeerCertificate, ca: string): boolean {
  const { X509Certificate } = nodeCrypto();
  try {
    const roots = parseCertificates(ca);
    let peer = leaf;
    for (let length = 1; length <= MAX_CHAIN_LENGTH; length++) {
      const subject = new X509Certificate(peer.raw);
      if (roots.some((root) => subject.issuer === root.subject && subject.verify(root.publicKey))) {
        return true;
      }
      peer = peer.issuerCertificate;
      const { ca: isCa, validTo, publicKey } = new X509Certificate(peer.raw);
      if (!isCa || Date.parse(validTo) < Date.now() || !subject.verify(publicKey)) return false;
    }
  } catch {
    // The chain has ended, or does not parse.
  }
  return false;
}
