import { type Effect, type Saved, savedWithPrefix } from "./grant.ts";

/** A request to be the only one that acts on a key, for a limited time. */
export interface Claim {
  /** Identifies the call, so that a retry gets the same response. */
  readonly by: string;
  readonly ttlMs: number;
}

export type ClaimsInput =
  | { readonly type: "claim"; readonly name: string } & Claim
  | { readonly type: "time" };

const PREFIX = "claim ";
/** Expired claims are deleted in batches, at most this often. */
const SWEEP_INTERVAL_MS = 10_000;

/**
 * The claims of one partition. Time is monotonic and each leader restarts the TTL, so a claim may
 * last longer than requested, never shorter.
 */
export class Claims {
  readonly #claims = new Map<string, { readonly by: string; readonly untilMs: number }>();
  #sweptMs: number;

  constructor(saved: Saved, now: number) {
    this.#sweptMs = now;
    for (const [name, { by, ttlMs }] of savedWithPrefix<Claim>(saved, PREFIX)) {
      this.#claims.set(name, { by, untilMs: now + ttlMs });
    }
  }

  get deadline(): number {
    return this.#claims.size === 0 ? Infinity : this.#sweptMs + SWEEP_INTERVAL_MS;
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
    const expired = [...this.#claims].filter(([, { untilMs }]) => untilMs <= now);
    for (const [name] of expired) this.#claims.delete(name);
    return expired.map(([name]) => ({ type: "save", key: PREFIX + name, value: undefined }));
  }
}
