/**
 * The benchmark cases: lookups and membership changes in this library, an external peer and npm
 * packages.
 */

/** One measurement. */
export interface Case {
  readonly name: string;
  readonly request: Readonly<Record<string, unknown>>;
  /** The npm package to compare with our ring. */
  readonly rival?: string;
  /** Minimum ratio of the peer's time to ours on Deno. */
  readonly target?: number;
}

/** The cluster sizes. */
export const sizes: readonly number[] = [10, 100, 1_000];
const targets: Readonly<Record<string, number>> = {
  "ring 10": 4,
  "ring 100": 4,
  "ring 1000": 4,
  "rendezvous 100": 10,
  "multiprobe 100": 4,
};
/** Ours beside an outside peer. */
export const cases: Case[] = [];
for (const algorithm of ["ring", "rendezvous", "multiprobe"]) {
  for (const nodes of sizes) {
    const name = `${algorithm} ${nodes}`;
    const request = {
      do: "bench",
      what: "lookup",
      algorithm,
      tokens: 512,
      nodes,
      count: 3,
      ms: 150,
    };
    cases.push({ name, request, ...(name in targets ? { target: targets[name]! } : {}) });
  }
}
for (const nodes of sizes) {
  const request = { do: "bench", algorithm: "ring", tokens: 512, nodes, ms: 150 };
  cases.push({
    name: `rebuild ${nodes}`,
    request: { ...request, what: "rebuild" },
    ...(nodes === 1_000 ? { target: 4 } : {}),
  });
  cases.push({
    name: `add ${nodes}`,
    request: { ...request, what: "add" },
    ...(nodes === 1_000 ? { target: 40 } : {}),
  });
}

/** The task of an npm package: look up 3 owners, or add a node and do the next lookup. */
export type NpmTask = "lookup" | "add";

/** The npm packages, as they are or with settings. */
export function npmCases(
  what: NpmTask,
  called: string,
  settings: Readonly<Record<string, unknown>>,
): Case[] {
  return ["hashring", "consistent-hash"].flatMap((algorithm) =>
    sizes.map((nodes) => ({
      name: `${what} ${algorithm} ${nodes}, ${called}`,
      rival: algorithm,
      // The same duration as above. In a shorter turn, half of the time would be cache misses
      // caused by the other process.
      request: { what, algorithm, tokens: 512, nodes, count: 3, ms: 150, ...settings },
    }))
  );
}
