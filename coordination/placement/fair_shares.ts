/** Who gets a part of something that is shared out. */
export interface Party {
  /** Share beside the others'. 0 gets nothing beyond `least`. */
  readonly weight: number;
  readonly least: number;
  readonly most: number;
}

/** Shares this close to a whole number are meant to be it. */
const ROUNDING = 1e-7;

/**
 * Shares out `total` in proportion to the weights, between `least` and `most` of each: the one level λ at which the sum of
 * λ × weight, held within these limits, is the total. What the limits do not let out stays over.
 *
 * Each round settles those that the limits hold, and shares out the rest among the others.
 */
export function fairShares(total: number, parties: readonly Party[]): number[] {
  const shares = parties.map(({ least }) => least);
  let open = [...parties.keys()].filter((i) => parties[i]!.weight > 0);
  let left = total;
  for (const [i, { least }] of parties.entries()) if (!(parties[i]!.weight > 0)) left -= least;
  while (open.length > 0) {
    const level = left / open.reduce((sum, i) => sum + parties[i]!.weight, 0);
    let strain = 0;
    for (const i of open) {
      const { weight, least, most } = parties[i]!;
      shares[i] = Math.min(Math.max(level * weight, least), most);
      strain += shares[i]! - level * weight;
    }
    if (Math.abs(strain) < ROUNDING) break;
    const loose = open.filter((i) => {
      const held = shares[i]! - level * parties[i]!.weight;
      if (strain > 0 ? held <= 0 : held >= 0) return true;
      left -= shares[i]!;
      return false;
    });
    open = loose;
  }
  return shares.map((share) => {
    const whole = Math.round(share);
    return Math.abs(share - whole) < ROUNDING ? whole : share;
  });
}
