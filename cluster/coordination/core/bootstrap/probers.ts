import { trimOldest } from "../../../../kit/pure/trim_oldest.ts";
import { BOOTSTRAP_TIMES } from "./contract.ts";
import type { Hello } from "./hello.ts";

const MAX_EARLY = 1_024;

/** The members that have probed this one. */
export class Probers {
  readonly #latest = new Map<string, { readonly hello: Hello; readonly atMs: number }>();
  readonly #early = new Set<string>();

  add(hello: Hello, nowMs: number): void {
    this.#latest.delete(hello.addr);
    this.#latest.set(hello.addr, { hello, atMs: nowMs });
  }

  /** Records the sender of a hello that came before the start. Its content may be outdated by then. */
  addEarly(addr: string): void {
    trimOldest(this.#early.add(addr), MAX_EARLY);
  }

  /** The senders of early hellos, which count as if they had probed at the start. */
  early(uptimeMs: number): ReadonlySet<string> {
    if (uptimeMs >= BOOTSTRAP_TIMES.proberTtlMs) this.#early.clear();
    return this.#early;
  }

  /** Hellos received within the given time, one per address. */
  recent(nowMs: number, withinMs: number): readonly Hello[] {
    for (const [addr, { atMs }] of this.#latest) {
      if (nowMs - atMs >= BOOTSTRAP_TIMES.proberTtlMs) this.#latest.delete(addr);
    }
    return [...this.#latest.values()].filter(({ atMs }) => nowMs - atMs < withinMs)
      .map(({ hello }) => hello);
  }
}
