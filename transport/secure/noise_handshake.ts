/**
 * The negotiation around Noise. `docs/internals/formats.md` shows its four messages.
 *
 * The dialler offers Noise by a marker in its nonce. All bytes before Noise are its prologue. They
 * include the acceptor's nonce, so a replayed first message proves nothing.
 *
 * @module
 */
import { nodeCrypto } from "../../kit/node_crypto.ts";
import type { Encryption } from "../../kit/secrets.ts";
import { type CipherName, supportsChaChaPoly } from "./cipher_state.ts";
import {
  ACCEPTED,
  CHALLENGE,
  type HandshakeStream,
  newNonce,
  NONCE_BYTES,
  PROOF_BYTES,
  WRONG_SECRET,
} from "./handshake_stream.ts";
import { type Ciphers, HANDSHAKE_OVERHEAD_BYTES, hmac, NoiseHandshake } from "./noise.ts";

const MARKER = new TextEncoder().encode("Noise1");

// The flags that each end sends.
const HAS_CHACHA = 1, PREFERS_CHACHA = 2, HAS_TLS = 4, REQUIRED = 8, OFF = 16;

/** The settings of one end. */
export interface NoiseSettings {
  /** The pre-shared keys, the primary first. */
  readonly keys: readonly Uint8Array[];
  readonly encryption: Encryption;
  readonly hasTls: boolean;
  readonly isClient: boolean;
}

/** The result of a handshake. */
export interface Outcome {
  readonly status: number;
  /** The encryption of an accepted stream, if it has any. */
  readonly protection?: Ciphers | "tls" | undefined;
}

/** Returns a nonce that offers Noise. */
export function newOffer(): Uint8Array {
  const nonce = newNonce();
  nonce.set(MARKER);
  return nonce;
}

/** Whether a dialler's nonce offers Noise. */
export function isOffer(nonce: Uint8Array): boolean {
  return MARKER.every((byte, at) => nonce[at] === byte);
}

/** Continues after the acceptor's `CHALLENGE`. */
export async function dialNoise(
  stream: HandshakeStream,
  settings: NoiseSettings,
  offer: Uint8Array,
): Promise<Outcome> {
  const { keys, isClient } = settings;
  const challenge = await stream.take(1 + NONCE_BYTES);
  const own = flagsOf(settings), other = challenge[0]!;
  const prologue = Uint8Array.of(...offer, ...challenge, own);
  const noise = new NoiseHandshake(cipherOf(own, other), keys[0]!, prologue);
  await stream.conn.write(Uint8Array.of(own, ...noise.write(new Uint8Array())));
  const status = (await stream.take(1))[0]!;
  if (status !== ACCEPTED) return { status };
  const primary = noise.read(await stream.take(HANDSHAKE_OVERHEAD_BYTES + PROOF_BYTES))?.slice();
  // A member that lacks the acceptor's primary secret could dial it, but never be dialled by it.
  const isProven = primary !== undefined &&
    (isClient || keys.some((key) => nodeCrypto().timingSafeEqual(primary, hmac(key, prologue))));
  return isProven ? accepted(noise, own, other) : { status: WRONG_SECRET };
}

/** Continues after the dialler's offer. The caller sends a refusal. */
export async function acceptNoise(
  stream: HandshakeStream,
  settings: NoiseSettings,
  offer: Uint8Array,
): Promise<Outcome> {
  const { keys } = settings;
  const own = flagsOf(settings);
  const challenge = [own, ...newNonce()];
  await stream.conn.write(Uint8Array.of(CHALLENGE, ...challenge));
  const response = await stream.take(1 + HANDSHAKE_OVERHEAD_BYTES);
  const other = response[0]!;
  const prologue = Uint8Array.of(...offer, ...challenge, other);
  for (const key of keys) {
    const noise = new NoiseHandshake(cipherOf(own, other), key, prologue);
    if (noise.read(response.subarray(1)) === undefined) continue;
    await stream.conn.write(Uint8Array.of(ACCEPTED, ...noise.write(hmac(keys[0]!, prologue))));
    return accepted(noise, own, other);
  }
  return { status: WRONG_SECRET };
}

function flagsOf({ encryption, hasTls }: NoiseSettings): number {
  // In Deno 2.9.6, AES-GCM costs eight times as much per byte as ChaCha20-Poly1305.
  return (supportsChaChaPoly() ? HAS_CHACHA : 0) | ("Deno" in globalThis ? PREFERS_CHACHA : 0) |
    (hasTls ? HAS_TLS : 0) | { preferred: 0, required: REQUIRED, off: OFF }[encryption];
}

function cipherOf(own: number, other: number): CipherName {
  return own & other & HAS_CHACHA && (own | other) & PREFERS_CHACHA ? "ChaChaPoly" : "AESGCM";
}

function accepted(noise: NoiseHandshake, own: number, other: number): Outcome {
  if (own & other & HAS_TLS) return { status: ACCEPTED, protection: "tls" };
  const isOff = ((own | other) & (OFF | REQUIRED)) === OFF;
  return { status: ACCEPTED, protection: isOff ? undefined : noise.split() };
}
