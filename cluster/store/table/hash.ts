/** Maps a key, from the character at `start` on, to an unsigned 32-bit number. */
export type KeyHash = (key: string, start: number) => number;

/**
 * Creates the hash of a cluster's tables. Scan cursors are hash values, so all replicas share one
 * seed. It uses the rounds of HalfSipHash-1-3 because keys often come from HTTP clients, who must
 * not be able to produce collisions.
 */
export function keyHash(seed: string): KeyHash {
  const k0 = hash(0, 1, seed, 0) | 0;
  const k1 = hash(2, 3, seed, 0) | 0;
  return (key, start) => hash(k0, k1, key, start);
}

function hash(k0: number, k1: number, key: string, start: number): number {
  const { length } = key;
  let v0 = k0, v1 = k1, v2 = k0 ^ 0x6c796765, v3 = k1 ^ 0x74656462;
  const words = (length - start) >> 1;
  for (let round = 0, at = start; round < words + 4; round++, at += 2) {
    let word = 0;
    if (round < words) word = key.charCodeAt(at) | key.charCodeAt(at + 1) << 16;
    else if (round === words) {
      word = (length - start) << 25 | (at < length ? key.charCodeAt(at) : 0);
    } else if (round === words + 1) v2 ^= 0xff;
    v3 ^= word;
    v0 = v0 + v1 | 0;
    v1 = (v1 << 5 | v1 >>> 27) ^ v0;
    v0 = v0 << 16 | v0 >>> 16;
    v2 = v2 + v3 | 0;
    v3 = (v3 << 8 | v3 >>> 24) ^ v2;
    v0 = v0 + v3 | 0;
    v3 = (v3 << 7 | v3 >>> 25) ^ v0;
    v2 = v2 + v1 | 0;
    v1 = (v1 << 13 | v1 >>> 19) ^ v2;
    v2 = v2 << 16 | v2 >>> 16;
    v0 ^= word;
  }
  return (v1 ^ v3) >>> 0;
}
