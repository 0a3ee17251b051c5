/**
 * Hashes a member's description for a sum over all members. It is not linear, unlike a CRC, so equal
 * changes to two members do not cancel. Nodes compare such sums, so it must never change.
 */
export function hash(text: string, multiplier: number): number {
  let value = multiplier;
  for (let at = 0; at < text.length; at++) {
    value = Math.imul(value ^ text.charCodeAt(at), multiplier);
    value ^= value >>> 15;
  }
  return value;
}
