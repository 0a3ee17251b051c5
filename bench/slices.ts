/**
 * Compares systems on a machine whose speed changes: all of them stay running, and take turns in
 * short slices.
 *
 * @module
 */

/** Measurements by name. */
export type Figures = Readonly<Record<string, number>>;

/**
 * Gives each side `turns` slices. Every other turn goes backwards, so a steady drift favours no side.
 * The order then rotates, since the sides at its ends have the longest pauses between their slices.
 *
 * @returns The means of each side's figures.
 */
export async function alternate<Name extends string, Side, Result extends Figures>(
  sides: Readonly<Record<Name, Side>>,
  turns: number,
  slice: (side: Side) => Promise<Result>,
): Promise<Record<Name, Result>> {
  const names = Object.keys(sides) as Name[];
  const means = new Map(names.map((name) => [name, {} as Record<string, number>]));
  for (let turn = 0; turn < turns; turn++) {
    for (const name of turn % 2 === 0 ? names : names.toReversed()) {
      const mean = means.get(name)!;
      for (const [figure, value] of Object.entries(await slice(sides[name]))) {
        mean[figure] = (mean[figure] ?? 0) + value / turns;
      }
    }
    if (turn % 2 === 1) names.push(names.shift()!);
  }
  return Object.fromEntries(means) as Record<Name, Result>;
}

/**
 * Awaits sides that start at the same time. One that started first would idle until V8 shrinks its
 * heap, and on Node would then often be slower by a tenth.
 */
export async function startedTogether<Side>(
  starts: Readonly<Record<string, Promise<Side>>>,
): Promise<Record<string, Side>> {
  const sides = await Promise.all(Object.values(starts));
  return Object.fromEntries(Object.keys(starts).map((name, i) => [name, sides[i]!]));
}
