import type { Process } from "./process.ts";

/** So long two clusters may seem to work: those of a lost one have not heard of it yet. */
const OVERLAP_MS = 3_000;
/** Who was in trouble within so long may have been out of reach when a cluster began. */
const CALM_MS = 6_000;

/** Sees to it that there is one cluster. */
export class Foundings {
  readonly #known = new Set<string>();
  readonly #seeds: readonly string[];
  readonly #living: () => readonly Process[];
  /** As whom each process was told of its last state. */
  readonly #toldAs = new Map<Process, string | undefined>();
  #sinceMs: number | undefined;
  /** All seeds had lost their memory while the rest was out of reach: nothing can cover that. */
  excused = false;

  constructor(seeds: readonly string[], living: () => readonly Process[]) {
    this.#seeds = seeds;
    this.#living = living;
  }

  /** Whether two clusters worked at the last look. */
  get overlap(): boolean {
    return this.#sinceMs !== undefined;
  }

  /** A member was told of a cluster. @returns What is wrong, if anything is. */
  heard(process: Process, cluster: string, nowMs: number): string | undefined {
    const { name, strategy } = process;
    this.#toldAs.set(process, strategy?.member);
    const root = rootOf(cluster);
    if (this.#known.has(root)) return undefined;
    this.#known.add(root);
    const others = this.#living().filter((one) =>
      one.state !== undefined && rootOf(one.state.cluster) !== root && !this.#forgot(one)
    );
    if (others.length === 0) return undefined;
    const within = others.find(({ addr, calmSinceMs }) =>
      this.#seeds.includes(addr) || nowMs - calmSinceMs >= CALM_MS
    );
    this.excused ||= within === undefined;
    return within && `${name} founds ${cluster} beside ${within.state!.cluster} of ${within.name}`;
  }

  /** @returns What is wrong, if anything is. */
  look(nowMs: number): string | undefined {
    const working = new Set(
      this.#living().flatMap(({ sim, strategy, state }) =>
        sim.awake && state !== undefined && strategy?.holdsLease ? state.cluster : []
      ),
    );
    if (working.size < 2) this.#sinceMs = undefined;
    else this.#sinceMs ??= nowMs;
    return this.#sinceMs !== undefined && nowMs - this.#sinceMs > OVERLAP_MS && !this.excused
      ? `two clusters work: ${[...working].join(" and ")}`
      : undefined;
  }

  /** Who was taken out of a Raft group begins a life without a log, like a new process. */
  #forgot(process: Process): boolean {
    const { strategy } = process;
    return strategy?.remembered !== undefined && strategy.member !== this.#toldAs.get(process);
  }
}

function rootOf(cluster: string): string {
  return cluster.slice(0, cluster.lastIndexOf("."));
}
