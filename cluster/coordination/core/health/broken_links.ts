import type { MemberId, MemberRecord } from "../state.ts";

/** `from` gets no responses from `to`. */
export interface BrokenLink {
  readonly from: MemberRecord;
  readonly to: MemberRecord;
  /** Whether it stayed broken after `to` had shown the controller that it is running. */
  readonly isConfirmed: boolean;
}

interface Suspicion {
  readonly sinceMs: number;
  /** A renewal of the unreachable member after `sinceMs`. */
  aliveMs?: number;
}

interface Report {
  readonly atMs: number;
  readonly unreachable: ReadonlyMap<MemberId, Suspicion>;
}

/** Tells broken links from failed members, by what members report with their renewals. */
export class BrokenLinks {
  readonly #confirmMs: number;
  readonly #reports = new Map<MemberId, Report>();

  /** @param confirmMs Less than the renewal interval. */
  constructor(confirmMs: number) {
    this.#confirmMs = confirmMs;
  }

  /** Records a renewal, and the members that its sender cannot reach. */
  report(member: MemberId, unreachable: readonly MemberId[], nowMs: number): void {
    const before = this.#reports.get(member)?.unreachable;
    const suspicions = unreachable.map((peer) => {
      const suspicion = before?.get(peer) ?? { sinceMs: nowMs };
      const renewedMs = this.#reports.get(peer)?.atMs ?? -Infinity;
      if (renewedMs > suspicion.sinceMs) suspicion.aliveMs ??= renewedMs;
      return [peer, suspicion] as const;
    });
    this.#reports.set(member, { atMs: nowMs, unreachable: new Map(suspicions) });
  }

  /** The reported links between live members. Forgets the reports of all others. */
  between(live: readonly MemberRecord[]): readonly BrokenLink[] {
    const records = new Map(live.map((member) => [member.id, member]));
    const links: BrokenLink[] = [];
    for (const [id, { atMs, unreachable }] of this.#reports) {
      const from = records.get(id);
      if (from === undefined) {
        this.#reports.delete(id);
        continue;
      }
      for (const [peer, { aliveMs = Infinity }] of unreachable) {
        const to = records.get(peer);
        if (to === undefined || to === from) continue;
        links.push({ from, to, isConfirmed: atMs - aliveMs >= this.#confirmMs });
      }
    }
    return links;
  }
}
