/**
 * Native AES-GCM. It is deterministic, like a JavaScript implementation, and many times faster.
 *
 * @module
 */
import { nodeCrypto } from "./node_crypto.ts";
import { ghash } from "./pure/ghash.ts";
import { joined } from "./pure/joined.ts";

/** The parameters for encrypting or decrypting one message. */
export interface GcmOptions {
  /** 16, 24 or 32 bytes. */
  readonly key: Uint8Array;
  /** 12 bytes. It must never be reused with the same key. */
  readonly nonce: Uint8Array;
  /** Authenticated with the message, but not part of it. */
  readonly associatedData: Uint8Array;
}

const TAG_BYTES = 16;

/** Encrypts `message`, and appends the tag of 16 bytes. */
export function seal(message: Uint8Array, options: GcmOptions): Uint8Array {
  const { key, nonce, associatedData } = options;
  const { createCipheriv } = nodeCrypto();
  if (lacksCipher(key)) return assembledSeal(message, options);
  const cipher = createCipheriv(`aes-${key.length * 8}-gcm` as "aes-256-gcm", key, nonce);
  cipher.setAAD(associatedData);
  return joined([cipher.update(message), cipher.final(), cipher.getAuthTag()]);
}

/** Decrypts what {@link seal} made. @throws {Error} When it is not authentic. */
export function open(sealed: Uint8Array, options: GcmOptions): Uint8Array {
  const { key, nonce, associatedData } = options;
  const { createDecipheriv } = nodeCrypto();
  if (lacksCipher(key)) return assembledOpen(sealed, options);
  const ciphertext = sealed.subarray(0, -TAG_BYTES);
  const decipher = createDecipheriv(`aes-${key.length * 8}-gcm` as "aes-256-gcm", key, nonce, {
    authTagLength: TAG_BYTES,
  });
  decipher.setAAD(associatedData);
  decipher.setAuthTag(sealed.subarray(-TAG_BYTES));
  return joined([decipher.update(ciphertext), decipher.final()]);
}

/** Deno 2.9.6 has AES-192 without GCM. */
function lacksCipher(key: Uint8Array): boolean {
  return key.length === 24 && "Deno" in globalThis;
}

/** {@link seal} built from AES-CTR and GHASH, for runtimes that lack the GCM cipher. */
export function assembledSeal(message: Uint8Array, options: GcmOptions): Uint8Array {
  const { mask, text } = counted(message, options);
  return joined([text, tagOf(text, mask, options)]);
}

/** The matching fallback for {@link open}. */
export function assembledOpen(sealed: Uint8Array, options: GcmOptions): Uint8Array {
  const ciphertext = sealed.subarray(0, -TAG_BYTES);
  const { mask, text } = counted(ciphertext, options);
  const tag = tagOf(ciphertext, mask, options);
  if (!nodeCrypto().timingSafeEqual(tag, sealed.subarray(-TAG_BYTES))) {
    throw new Error("Cannot decrypt a message as its tag must fit");
  }
  return text;
}

/** Counter mode from the first counter on, whose block masks the tag (NIST SP 800-38D, 7.1). */
function counted(text: Uint8Array, { key, nonce }: GcmOptions) {
  const counter = new Uint8Array(16);
  counter.set(nonce);
  counter[15] = 1;
  const bytes = stream(key, counter, joined([new Uint8Array(16), text]));
  return { mask: bytes.subarray(0, 16), text: bytes.subarray(16) };
}

function tagOf(ciphertext: Uint8Array, mask: Uint8Array, { key, associatedData }: GcmOptions) {
  const padded = (bytes: Uint8Array) => bytes.length + 15 & ~15;
  const blocks = new Uint8Array(padded(associatedData) + padded(ciphertext) + 16);
  blocks.set(associatedData);
  blocks.set(ciphertext, padded(associatedData));
  const lengths = new DataView(blocks.buffer, blocks.length - 16);
  lengths.setBigUint64(0, BigInt(associatedData.length) * 8n);
  lengths.setBigUint64(8, BigInt(ciphertext.length) * 8n);
  const subkey = stream(key, new Uint8Array(16), new Uint8Array(16));
  return ghash(subkey, blocks).map((byte, at) => byte ^ mask[at]!);
}

function stream(key: Uint8Array, counter: Uint8Array, text: Uint8Array): Uint8Array {
  const cipher = nodeCrypto().createCipheriv(`aes-${key.length * 8}-ctr`, key, counter);
  return joined([cipher.update(text), cipher.final()]);
}
