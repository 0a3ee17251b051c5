import { sha256 as digest } from "@noble/hashes/sha2.js";
import type { HashFamily } from "./family.ts";
import { digestFamily } from "./_noble.ts";

/**
 * The first eight bytes of SHA-256, big endian: 64 bits. Use it for untrusted keys: with a secret
 * prefix on every key, an attacker cannot target one node.
 */
export const sha256: HashFamily = /* @__PURE__ */ digestFamily("sha256", 64, digest);
