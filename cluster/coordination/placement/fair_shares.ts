/** A recipient of a share. */
export interface Party {
  /** Relative weight. With 0 it gets only its minimum. */
  readonly weight: number;
  readonly min: number;
  readonly max: number;
}

/** Shares this close to an integer are rounded to it. */
const ROUNDING = 1e-7;

/**
 * Divides `total` in proportion to the weights by water-filling: finds the level λ at which λ ×
 * weight, clamped to each party's limits, sums to the total. Any excess over the limits stays
 * unassigned.
 *
 * Each round fixes the clamped parties and divides the rest among the others.
 */
export function fairShares(total: number, parties: readonly Party[]): number[] {
  const shares = parties.map(({ min }) => min);
  let open = [...parties.keys()].filter((i) => parties[i]!.weight > 0);
  let left = total;
  for (const [i, { min }] of parties.entries()) if (!(parties[i]!.weight > 0)) left -= min;
  while (open.length > 0) {
    const level = left / open.reduce((sum, i) => sum + parties[i]!.weight, 0);
    let excess = 0;
    for (const i of open) {
      const { weight, min, max } = parties[i]!;
      shares[i] = Math.min(Math.max(level * weight, min), max);
      excess += shares[i]! - level * weight;
    }
    if (Math.abs(excess) < ROUNDING) break;
    const loose = open.filter((i) => {
      const held = shares[i]! - level * parties[i]!.weight;
      if (excess > 0 ? held <= 0 : held >= 0) return true;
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
