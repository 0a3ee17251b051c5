/**
 * GHASH, the authenticator of AES-GCM (NIST SP 800-38D, 6.4). It multiplies in GF(2^128) bit by
 * bit, without branches or tables, so that its timing does not depend on the key.
 *
 * @param key The hash subkey, 16 bytes.
 * @param blocks The input, a multiple of 16 bytes.
 * @returns 16 bytes.
 */
export function ghash(key: Uint8Array, blocks: Uint8Array): Uint8Array {
  const h = new DataView(key.buffer, key.byteOffset, 16);
  const [h0, h1, h2, h3] = [h.getInt32(0), h.getInt32(4), h.getInt32(8), h.getInt32(12)];
  const view = new DataView(blocks.buffer, blocks.byteOffset, blocks.byteLength);
  const y = new Int32Array(4);
  for (let at = 0; at < blocks.length; at += 16) {
    for (let word = 0; word < 4; word++) y[word]! ^= view.getInt32(at + 4 * word);
    let [z0, z1, z2, z3] = [0, 0, 0, 0];
    let [v0, v1, v2, v3] = [h0, h1, h2, h3];
    for (let bit = 0; bit < 128; bit++) {
      const chosen = (y[bit >> 5]! << (bit & 31)) >> 31;
      z0 ^= v0 & chosen;
      z1 ^= v1 & chosen;
      z2 ^= v2 & chosen;
      z3 ^= v3 & chosen;
      const carry = -(v3 & 1);
      v3 = (v3 >>> 1) | (v2 << 31);
      v2 = (v2 >>> 1) | (v1 << 31);
      v1 = (v1 >>> 1) | (v0 << 31);
      v0 = (v0 >>> 1) ^ (carry & 0xe1000000);
    }
    y.set([z0, z1, z2, z3]);
  }
  const hash = new Uint8Array(16);
  const out = new DataView(hash.buffer);
  for (let word = 0; word < 4; word++) out.setInt32(4 * word, y[word]!);
  return hash;
}
