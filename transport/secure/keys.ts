import { Buffer } from "node:buffer";
import { nodeCrypto } from "../../kit/node_crypto.ts";
import { trimOldest } from "../../kit/pure/trim_oldest.ts";
import { hmac } from "./noise.ts";

/** The protocols that a secret protects. Each has keys of its own. */
export type KeyPurpose = "cluster" | "gossip" | "gossip packets" | "raft" | "read-only token";

/** Needs 16 MiB. The salt is fixed, since a salt from the peer would let strangers cause the work. */
const COST = { N: 2 ** 14, r: 8, p: 1 };
const SALT = "@ck/cluster secret 1";
const MAX_CACHED_SECRETS = 32;

const stretched = new Map<string, Uint8Array>();

/**
 * Derives a key of 32 bytes. A process stretches each secret once, and does so synchronously, which
 * keeps simulations deterministic.
 */
export function deriveKey(secret: string, purpose: KeyPurpose): Uint8Array {
  const master = stretched.get(secret) ??
    nodeCrypto().scryptSync(new TextEncoder().encode(secret), SALT, 32, COST);
  trimOldest(stretched.set(secret, master), MAX_CACHED_SECRETS);
  return hmac(master, purpose);
}

/** The token that reads a cluster's status. It reveals neither the secret nor another key. */
export function readOnlyToken(secret: string): string {
  return Buffer.from(deriveKey(secret, "read-only token")).toString("hex");
}
