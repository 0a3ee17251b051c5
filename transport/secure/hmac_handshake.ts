/**
 * The handshake of releases before 0.4.0, which authenticates only the start of a stream.
 *
 * The acceptor responds to the dialler's nonce with `ACCEPTED`, its own nonce and a proof:
 * HMAC-SHA-256 of its role and both nonces. The dialler then sends its proof. Each end proves its
 * primary secret, and accepts any of its secrets. If the primaries differ, the acceptor confirms
 * with another `ACCEPTED`, so that a refusal reaches the caller of `dial`.
 *
 * @module
 */
import { nodeCrypto } from "../../kit/node_crypto.ts";
import {
  ACCEPTED,
  type HandshakeStream,
  newNonce,
  NONCE_BYTES,
  PROOF_BYTES,
  WRONG_SECRET,
} from "./handshake_stream.ts";
import { hmac } from "./noise.ts";

/** Continues after the acceptor's first `ACCEPTED`. Resolves to the final status. */
export async function dialHmac(
  stream: HandshakeStream,
  secrets: readonly string[],
  own: Uint8Array,
): Promise<number> {
  const { conn } = stream;
  const other = await stream.take(NONCE_BYTES);
  const proven = indexOf(await stream.take(PROOF_BYTES), proofs(secrets, "accepts", own, other));
  if (proven < 0) {
    // A blank proof reveals nothing, and lets the other end tell a wrong secret from a peer that shuts down.
    await conn.write(new Uint8Array(PROOF_BYTES)).then(() => stream.take(1)).catch(() => {});
    return WRONG_SECRET;
  }
  await conn.write(proofs(secrets, "dials", own, other)[0]!);
  return proven === 0 ? ACCEPTED : (await stream.take(1))[0]!;
}

/** Continues after the dialler's nonce. Resolves to the status; the caller sends a refusal. */
export async function acceptHmac(
  stream: HandshakeStream,
  secrets: readonly string[],
  other: Uint8Array,
): Promise<number> {
  const { conn } = stream;
  const own = newNonce();
  await conn.write(Uint8Array.of(ACCEPTED, ...own, ...proofs(secrets, "accepts", other, own)[0]!));
  const proven = indexOf(await stream.take(PROOF_BYTES), proofs(secrets, "dials", other, own));
  if (proven < 0) return WRONG_SECRET;
  if (proven > 0) await conn.write(Uint8Array.of(ACCEPTED));
  return ACCEPTED;
}

function proofs(
  secrets: readonly string[],
  role: "accepts" | "dials",
  ...nonces: readonly Uint8Array[]
): readonly Uint8Array[] {
  return secrets.map((one) =>
    Uint8Array.from(hmac(new TextEncoder().encode(one), role, ...nonces))
  );
}

function indexOf(given: Uint8Array, valid: readonly Uint8Array[]): number {
  return valid.findIndex((one) => nodeCrypto().timingSafeEqual(one, given.slice()));
}
