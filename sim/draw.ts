/**
 * Random distributions. They avoid logarithms and powers, whose last bits differ between engines.
 *
 * @module
 */
import type { Prng } from "../kit/pure/prng.ts";

/** Returns a uniform integer in `[min, max]`. */
export function between(random: Prng, min: number, max: number): number {
  return min + Math.floor(random() * (max - min + 1));
}

/** Returns `true` with the given probability. */
export function chance(random: Prng, probability: number): boolean {
  return random() < probability;
}

/** Picks one item uniformly. */
export function oneOf<T>(random: Prng, items: readonly T[]): T {
  return items[Math.floor(random() * items.length)]!;
}

/** Samples up to `count` items without replacement, in random order. */
export function some<T>(random: Prng, items: readonly T[], count: number): T[] {
  const left = [...items];
  const taken: T[] = [];
  while (taken.length < count && left.length > 0) {
    taken.push(...left.splice(Math.floor(random() * left.length), 1));
  }
  return taken;
}

/** Samples a heavy tail: the value keeps doubling with the given probability, up to `max`. */
export function heavyTailed(
  random: Prng,
  options: { readonly min: number; readonly max: number; readonly probability: number },
): number {
  let value = options.min * (1 + random());
  while (value < options.max && random() < options.probability) value *= 2;
  return Math.min(options.max, Math.floor(value));
}
