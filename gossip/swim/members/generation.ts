/**
 * One hundred years. Larger jumps are rejected, so that one bad clock cannot block a name
 * permanently.
 */
export const MAX_GENERATION_JUMP = 100 * 365.25 * 24 * 3600 * 1000;

const TAG_BYTES = 11;

/**
 * Encodes a generation as memberlist metadata: `ck`, version 1, and 8 big-endian bytes. Other
 * implementations store and forward it unchanged.
 */
export function generationTag(generation: number): Uint8Array {
  const tag = new Uint8Array(TAG_BYTES);
  tag[0] = 0x63;
  tag[1] = 0x6b;
  tag[2] = 1;
  const high = Math.floor(generation / 2 ** 32);
  const low = generation % 2 ** 32;
  for (let i = 0; i < 4; i++) {
    tag[3 + i] = high >>> 24 - 8 * i;
    tag[7 + i] = low >>> 24 - 8 * i;
  }
  return tag;
}

/**
 * Decodes the generation from metadata. Returns `undefined` if it is absent or not a safe integer.
 */
export function generationOf(meta: Uint8Array | undefined): number | undefined {
  if (meta?.length !== TAG_BYTES || meta[0] !== 0x63 || meta[1] !== 0x6b || meta[2] !== 1) {
    return undefined;
  }
  let value = 0;
  for (let i = 3; i < TAG_BYTES; i++) value = value * 256 + meta[i]!;
  // The owner must still be able to increment it.
  return value < Number.MAX_SAFE_INTEGER ? value : undefined;
}
