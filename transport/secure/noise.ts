/**
 * The handshake `Noise_NNpsk0_25519_*_SHA256` of the Noise Protocol Framework, revision 34.
 *
 * ```text
 * -> psk, e
 * <- e, ee
 * ```
 *
 * @module
 */
import { Buffer } from "node:buffer";
import type { KeyObject } from "node:crypto";
import { nodeCrypto } from "../../kit/node_crypto.ts";
import { type CipherName, CipherState, TAG_BYTES } from "./cipher_state.ts";

const KEY_BYTES = 32;
/** The DER header of an X25519 public key (RFC 8410). */
const SPKI_PREFIX = "302a300506032b656e032100";

/** The bytes that a handshake message adds to its payload. */
export const HANDSHAKE_OVERHEAD_BYTES: number = KEY_BYTES + TAG_BYTES;

/** An X25519 key pair. */
export interface KeyPair {
  readonly publicKey: KeyObject;
  readonly privateKey: KeyObject;
}

/** The ciphers of an established session. */
export interface Ciphers {
  readonly sending: CipherState;
  readonly receiving: CipherState;
}

/** One end of a handshake. The initiator writes and then reads; the responder does the reverse. */
export class NoiseHandshake {
  readonly #cipher: CipherName;
  #hash: Uint8Array;
  #chainingKey: Uint8Array;
  #privateKey: KeyObject | undefined;
  #remoteKey: Uint8Array | undefined;
  #isInitiator = false;

  /** @param prologue Earlier data on which both ends must agree. */
  constructor(cipher: CipherName, psk: Uint8Array, prologue: Uint8Array) {
    const name = Buffer.from(`Noise_NNpsk0_25519_${cipher}_SHA256`);
    this.#cipher = cipher;
    this.#chainingKey = this.#hash = name.length === KEY_BYTES ? name : sha256(name);
    this.#mixHash(prologue);
    // The third output of MixKeyAndHash is a key that the token `e` replaces before any use.
    this.#mixHash(this.#mixKey(psk));
  }

  /** @throws {Error} When the peer's key has low order. */
  write(
    payload: Uint8Array,
    ephemeral: KeyPair = nodeCrypto().generateKeyPairSync("x25519"),
  ): Uint8Array {
    this.#isInitiator = this.#remoteKey === undefined;
    this.#privateKey = ephemeral.privateKey;
    const key = ephemeral.publicKey.export({ type: "spki", format: "der" }).subarray(-KEY_BYTES);
    const message = new Uint8Array(HANDSHAKE_OVERHEAD_BYTES + payload.length);
    message.set(key);
    this.#mixEphemeral(key).encrypt(payload, message, KEY_BYTES, this.#hash);
    this.#mixHash(message.subarray(KEY_BYTES));
    return message;
  }

  /** Returns the payload, or `undefined` unless the message is authentic, which ends the handshake. */
  read(message: Uint8Array): Uint8Array | undefined {
    const sealed = message.subarray(KEY_BYTES);
    this.#remoteKey = message.subarray(0, KEY_BYTES);
    try {
      const payload = this.#mixEphemeral(this.#remoteKey).decrypt(sealed, this.#hash);
      this.#mixHash(sealed);
      return payload;
    } catch {
      return undefined; // The key is truncated or has low order.
    }
  }

  /** Derives the session's ciphers, after both messages. */
  split(): Ciphers {
    const [first, second] = hkdf(this.#chainingKey, new Uint8Array());
    return {
      sending: new CipherState(this.#cipher, this.#isInitiator ? first : second),
      receiving: new CipherState(this.#cipher, this.#isInitiator ? second : first),
    };
  }

  /** Processes `e` (§9.2), and `ee` once both keys are known. Returns the payload's cipher. */
  #mixEphemeral(ephemeralKey: Uint8Array): CipherState {
    this.#mixHash(ephemeralKey);
    let key = this.#mixKey(ephemeralKey);
    if (this.#privateKey !== undefined && this.#remoteKey !== undefined) {
      const { createPublicKey, diffieHellman } = nodeCrypto();
      const der = Buffer.concat([Buffer.from(SPKI_PREFIX, "hex"), this.#remoteKey]);
      const publicKey = createPublicKey({ key: der, type: "spki", format: "der" });
      key = this.#mixKey(diffieHellman({ privateKey: this.#privateKey, publicKey }));
    }
    return new CipherState(this.#cipher, key);
  }

  #mixHash(data: Uint8Array): void {
    this.#hash = sha256(Buffer.concat([this.#hash, data]));
  }

  #mixKey(material: Uint8Array): Uint8Array {
    const [chainingKey, key] = hkdf(this.#chainingKey, material);
    this.#chainingKey = chainingKey;
    return key;
  }
}

/** HMAC-SHA-256 of the concatenated parts. */
export function hmac(key: Uint8Array, ...parts: readonly (Uint8Array | string)[]): Uint8Array {
  const mac = nodeCrypto().createHmac("sha256", key);
  for (const part of parts) mac.update(part);
  return mac.digest();
}

/** §4.3, with two outputs. */
function hkdf(chainingKey: Uint8Array, material: Uint8Array): readonly [Uint8Array, Uint8Array] {
  const key = hmac(chainingKey, material);
  const first = hmac(key, Uint8Array.of(1));
  return [first, hmac(key, first, Uint8Array.of(2))];
}

function sha256(data: Uint8Array): Uint8Array {
  return nodeCrypto().createHash("sha256").update(data).digest();
}
