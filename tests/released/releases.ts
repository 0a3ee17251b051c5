import { fileURLToPath } from "node:url";

/** A published version that later ones must stay compatible with. */
export interface Release {
  readonly name: string;
  readonly commit: string;
  /** The highest cluster protocol, or 0 if the release has no `Cluster`. */
  readonly protocol: number;
}

/** Oldest first. After adding one, run `deno task released record --release NAME`. */
export const RELEASES: readonly Release[] = [
  { name: "0.1.0-modules", commit: "ead67c42c1485a0366f2fcd7444ec75c28347ec6", protocol: 0 },
  { name: "0.1.0", commit: "e1b86b38afb942de58c874d1f95b7306b59d437f", protocol: 1 },
  { name: "0.2.0", commit: "7b41f67c6d4c37c699b2ed0ba976c2b3873bb81d", protocol: 2 },
  { name: "0.3.0", commit: "faa91c39971514e47f059ac67a6c9065b2b60d81", protocol: 3 },
  { name: "0.4.0", commit: "10ed04e139972176d50ae3f1f35421427ccfe457", protocol: 4 },
  { name: "0.5.0", commit: "6f430764b4362729aeee89ffb87dab903af44609", protocol: 5 },
  { name: "0.6.0", commit: "e42f7a81df68a6f37840b2cf68905acc43b1f6cc", protocol: 6 },
  { name: "0.7.0", commit: "24505871ce10c84a5dbd7218494da58414020ad9", protocol: 7 },
  { name: "0.8.0", commit: "1440c3d7d96dc157216af440c9d15ccf58b0e983", protocol: 8 },
  { name: "0.9.0", commit: "f4de71de02d0fa5759a135621dc3b6d8c3140825", protocol: 9 },
];

/** The fixtures in `stored/`, each with the lowest protocol that writes it, and perhaps a highest. */
const FIXTURES = {
  raft: [0],
  cluster: [1],
  messaging: [2],
  coordination: [2],
  persisted: [3],
  bullmq: [5],
  aside: [8],
  collections: [9],
  killed: [9],
  levels: [9, 9],
} as const;

const UPGRADES = ["modules", "memory", "directories", "rollback", "postgres", "levels"] as const;

export type FixtureName = keyof typeof FIXTURES;
export type UpgradeName = typeof UPGRADES[number];

export function fixturesOf({ protocol }: Release): readonly FixtureName[] {
  return fixturesWhere(([min, max = Infinity]) => min <= protocol && protocol <= max);
}

/** The fixtures that no release can write yet. */
export function unreleasedFixtures(): readonly FixtureName[] {
  return fixturesWhere(([min]) => min > RELEASES.at(-1)!.protocol);
}

function fixturesWhere(fits: (protocols: readonly [number, number?]) => boolean): FixtureName[] {
  return (Object.keys(FIXTURES) as FixtureName[]).filter((name) => fits(FIXTURES[name]));
}

/** The kinds of rolling upgrade from a release. Only the last one has any. */
export function upgradesOf(release: Release): readonly UpgradeName[] {
  return release === RELEASES.at(-1) ? UPGRADES : [];
}

/** The path of a file that was recorded from a release. */
export function recordedFile({ name }: Release, file: string): string {
  return fileURLToPath(new URL(`./testdata/${name}/${file}`, import.meta.url));
}
