/**
 * The CipherState of the Noise Protocol Framework, revision 34, §5.1.
 *
 * @module
 */
import type { KeyObject } from "node:crypto";
import { nodeCrypto } from "../../kit/node_crypto.ts";
import { joined } from "../../kit/pure/joined.ts";

/** A cipher by its name in Noise. */
export type CipherName = "AESGCM" | "ChaChaPoly";

export const TAG_BYTES = 16;

const ALGORITHMS = { AESGCM: "aes-256-gcm", ChaChaPoly: "chacha20-poly1305" } as const;

const IS_NODE = !("Deno" in globalThis || "Bun" in globalThis);

let hasChaCha: boolean | undefined;

/** Whether the runtime has ChaCha20-Poly1305, which Bun and FIPS builds of Node lack. */
export function supportsChaChaPoly(): boolean {
  try {
    if (hasChaCha !== undefined) return hasChaCha;
    new CipherState("ChaChaPoly", new Uint8Array(32))
      .encrypt(new Uint8Array(1), new Uint8Array(1 + TAG_BYTES), 0);
    return hasChaCha = true;
  } catch {
    return hasChaCha = false;
  }
}

/** A key with its message counter, for one direction. */
export class CipherState {
  readonly #name: CipherName;
  readonly #algorithm: "aes-256-gcm";
  /** A `KeyObject` saves a tenth of a small message's cost on Node. On Deno it adds up to 40 %, as any cipher option does. */
  readonly #key: Uint8Array | KeyObject;
  readonly #crypto = nodeCrypto();
  readonly #nonce = new Uint8Array(12);
  readonly #nonceView = new DataView(this.#nonce.buffer);
  #count = 0n;

  constructor(name: CipherName, key: Uint8Array) {
    this.#name = name;
    this.#algorithm = ALGORITHMS[name] as "aes-256-gcm";
    this.#key = IS_NODE ? this.#crypto.createSecretKey(key) : key;
  }

  /** Writes the ciphertext and its tag to `target`, from `offset` on. */
  encrypt(plain: Uint8Array, target: Uint8Array, offset: number, associated?: Uint8Array): void {
    const cipher = this.#crypto.createCipheriv(this.#algorithm, this.#key, this.#next());
    if (associated !== undefined) cipher.setAAD(associated);
    const head = cipher.update(plain);
    target.set(head, offset);
    const tail = cipher.final();
    if (tail.length > 0) target.set(tail, offset + head.length);
    target.set(cipher.getAuthTag(), offset + plain.length);
  }

  /** Returns `undefined` unless the message is authentic. The state is then unusable. */
  decrypt(sealed: Uint8Array, associated?: Uint8Array): Uint8Array | undefined {
    if (sealed.length < TAG_BYTES) return undefined;
    const cipher = this.#crypto.createDecipheriv(this.#algorithm, this.#key, this.#next());
    if (associated !== undefined) cipher.setAAD(associated);
    try {
      cipher.setAuthTag(sealed.subarray(-TAG_BYTES));
      const head = cipher.update(sealed.subarray(0, -TAG_BYTES));
      const tail = cipher.final();
      if (tail.length > 0) return joined([head, tail]);
      return new Uint8Array(head.buffer, head.byteOffset, head.length);
    } catch {
      return undefined;
    }
  }

  /** The two ciphers differ in the counter's byte order (§12.3, §12.4). */
  #next(): Uint8Array {
    this.#nonceView.setBigUint64(4, this.#count++, this.#name === "ChaChaPoly");
    return this.#nonce;
  }
}
