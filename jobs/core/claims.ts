import { type Effect, type Saved, savedBelow } from "./grant.ts";

/** The wish to be the only one that acts on a key, for so long. */
export interface Claim {
  /** Names the call, so that its repetition hears the same. */
  readonly by: string;
  readonly ttlMs: number;
}

export type ClaimsInput =
  | { readonly type: "claim"; readonly name: string } & Claim
  | { readonly type: "time" };

const PREFIX = "claim ";
/** Claims that are over are deleted together, no more often. */
const SWEEP_MS = 10_000;

/** The claims of one partition. Time is monotonic, and each leader counts it anew: a claim may last longer than asked for, never shorter. */
export class Claims {
  readonly #claims = new Map<string, { readonly by: string; readonly untilMs: number }>();
  #sweptMs: number;

  constructor(saved: Saved, now: number) {
    this.#sweptMs = now;
    for (const [name, { by, ttlMs }] of savedBelow<Claim>(saved, PREFIX)) {
      this.#claims.set(name, { by, untilMs: now + ttlMs });
    }
  }

  get deadline(): number {
    return this.#claims.size === 0 ? Infinity : this.#sweptMs + SWEEP_MS;
  }

  /** Who has claimed a name. */
  holder(name: string): string | undefined {
    return this.#claims.get(name)?.by;
  }

  step(input: ClaimsInput, now: number): readonly Effect[] {
    if (input.type === "time") return now < this.deadline ? [] : this.#sweep(now);
    const { name, by, ttlMs } = input;
    if (now < (this.#claims.get(name)?.untilMs ?? -Infinity)) return [];
    this.#claims.set(name, { by, untilMs: now + ttlMs });
    return [{ type: "save", key: PREFIX + name, value: { by, ttlMs } }];
  }

  #sweep(now: number): readonly Effect[] {
    this.#sweptMs = now;
    const over = [...this.#claims].filter(([, { untilMs }]) => untilMs <= now);
    for (const [name] of over) this.#claims.delete(name);
    return over.map(([name]) => ({ type: "save", key: PREFIX + name, value: undefined }));
  }
}
