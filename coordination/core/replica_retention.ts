import type { MemberId, MemberRecord, PartitionRecord, State } from "./state.ts";

/**
 * Delays the removal of a surplus replica that may be the only one left, whatever the partition
 * table says. A member may return with a restored disk. It or its leader reports that within a
 * lease, in which a session from before a restart of all members expires too.
 */
export class ReplicaRetention {
  readonly #leaseMs: number;
  /** The first state version that this controller term observed. */
  #firstVersion: number | undefined;
  /** When this term first saw each open session. */
  #sessionSeenMs: ReadonlyMap<number, number> = new Map();
  /** Until then, the passing of time alone may allow a removal. */
  untilMs: number = -Infinity;

  constructor(leaseMs: number) {
    this.#leaseMs = leaseMs;
  }

  /** Records the sessions of a state that permits leaders: no replica can report before that. */
  observe({ version, members }: State, nowMs: number): void {
    this.#firstVersion ??= version;
    this.#sessionSeenMs = new Map(
      members.flatMap(({ session }) => session?.number ?? [])
        .map((number) => [number, this.#sessionSeenMs.get(number) ?? nowMs]),
    );
  }

  /** Records that a member's replica is surplus. @returns Whether to remove it now. */
  admit(
    { stored, doubt, synced }: PartitionRecord,
    id: MemberId,
    members: ReadonlyMap<MemberId, MemberRecord>,
    nowMs: number,
  ): boolean {
    if (stored === undefined || members.get(id)!.session === undefined) return true;
    if (doubt) return false; // until a recovery has compared the replicas
    const trustedMs = synced.flatMap(({ member, added }) => {
      const { disk, session } = members.get(member)!;
      if (member === id || session === undefined) return [];
      const mayBeRestored = disk !== undefined &&
        added <= Math.max(session.number, this.#firstVersion!);
      return mayBeRestored ? this.#sessionSeenMs.get(session.number)! + this.#leaseMs : -Infinity;
    });
    if (trustedMs.length === 0 || trustedMs.some((atMs) => atMs <= nowMs)) return true;
    this.untilMs = Math.max(this.untilMs, ...trustedMs);
    return false;
  }
}
