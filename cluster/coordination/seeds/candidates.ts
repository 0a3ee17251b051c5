import type { MemberRecord } from "../core/state.ts";
import { trimOldest } from "../../../kit/pure/trim_oldest.ts";

/** An address at which a new member may be starting. */
export interface Candidate {
  readonly addr: string;
  /** `hello`: a process there is looking for a cluster. `seed`: it is only a fixed seed. */
  readonly source: "hello" | "discovery" | "seed";
}

/** A process that is looking for a cluster sends several hellos in this time. */
const HELLO_TTL_MS = 3_000;
const MAX_HELLOS = 1_024;

/** Tells the addresses of future members from those of present and former ones. */
export class Candidates {
  readonly #seeds: readonly string[];
  #listed: ReadonlySet<string> = new Set();
  #members: readonly MemberRecord[] = [];
  /** Addresses that had a member or another program. Each is kept while it is listed. */
  readonly #taken = new Set<string>();
  readonly #helloMs = new Map<string, number>();

  /** @param seeds The fixed seeds. */
  constructor(seeds: readonly string[]) {
    this.#seeds = seeds;
  }

  setListed(addrs: readonly string[]): void {
    this.#listed = new Set(addrs);
    for (const addr of this.#taken) if (!this.#listed.has(addr)) this.#taken.delete(addr);
    this.#excludeMembers();
  }

  setMembers(members: readonly MemberRecord[]): void {
    if (members === this.#members) return;
    this.#members = members;
    this.#excludeMembers();
  }

  /** Records that the process at an address will not become a new member. */
  exclude(addr: string): void {
    if (this.#listed.has(addr)) this.#taken.add(addr);
    this.#helloMs.delete(addr);
  }

  /** Records a hello from a process that has no cluster. */
  addHello(addr: string, nowMs: number): void {
    trimOldest(this.#helloMs.set(addr, nowMs), MAX_HELLOS);
  }

  list(nowMs: number): readonly Candidate[] {
    return [
      ...[...this.#helloMs].filter(([, atMs]) => nowMs - atMs < HELLO_TTL_MS)
        .map(([addr]): Candidate => ({ addr, source: "hello" })),
      ...[...this.#listed].filter((addr) => !this.#taken.has(addr))
        .map((addr): Candidate => ({
          addr,
          source: this.#seeds.includes(addr) ? "seed" : "discovery",
        })),
    ];
  }

  #excludeMembers(): void {
    for (const { addr, session } of this.#members) if (session !== undefined) this.exclude(addr);
  }
}
