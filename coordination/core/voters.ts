/**
 * Who votes: 1, 3 or 5 members, as many as there are, over zones. All others learn.
 *
 * @module
 */

/** A member of the Raft group, as its leader sees it. */
export interface Seat {
  readonly id: string;
  readonly votes: boolean;
  /** Whether it answers, and stays. */
  readonly stays: boolean;
  /** Whether it has the log, or nearly. */
  readonly ready: boolean;
  /** Whether it is about to end, and waits for its vote to be taken. */
  readonly leaving: boolean;
  /** Whether it is a member of the cluster no more: another life has its name, or it was evicted. */
  readonly gone: boolean;
  readonly zone: string | undefined;
}

/** A change of votes, as one step. */
export interface SeatChange {
  readonly promote: readonly string[];
  /** They learn from now on. */
  readonly demote: readonly string[];
  /** They may end; who is `gone`, too, is taken out of the group. */
  readonly remove: readonly string[];
}

/** Most votes. */
const MOST_VOTERS = 5;

/** The largest number of votes for so many members: an even one would stand no more failures than the odd one below. */
function oddUpTo(members: number): number {
  return Math.min(MOST_VOTERS, members - 1 + members % 2);
}

/**
 * The next change of votes, if there is one to make. One at a time: who is down loses its vote only to a member that has caught up, for a cut
 * must not shrink the group.
 *
 * @param leader Its seat is never taken; it hands on the leadership first.
 */
export function nextSeats(seats: readonly Seat[], leader: string): SeatChange | undefined {
  return lettingGo(seats, leader) ?? filling(seats) ?? shrinking(seats) ?? spreading(seats, leader);
}

/** Who has no vote and is no member, or wants to end, may go; who has one hands it on first. */
function lettingGo(seats: readonly Seat[], leader: string): SeatChange | undefined {
  const voters = seats.filter(({ votes }) => votes);
  const idle = seats.filter(({ votes, gone }) => gone && !votes).map(({ id }) => id);
  if (idle.length > 0) return { promote: [], demote: [], remove: idle };
  const spare = spares(seats)[0];
  const staying = seats.filter(({ stays }) => stays);
  const leaver = voters.find(({ id, leaving }) => leaving && id !== leader) ??
    voters.find(({ leaving }) => leaving);
  if (leaver === undefined || staying.length === 0) return undefined;
  if (leaver.id === leader && voters.length > 1) return undefined; // it hands on the leadership first
  if (spare !== undefined) {
    return {
      promote: [spare.id],
      demote: leaver.id === leader ? [] : [leaver.id],
      remove: [],
    };
  }
  if (leaver.id === leader || staying.some(({ votes }) => !votes)) return undefined; // soon ready
  const rest = voters.filter((seat) => seat !== leaver);
  const living = rest.filter(({ stays }) => stays);
  const kept = new Set(
    [...living.filter(({ id }) => id === leader), ...living.filter(({ id }) => id !== leader)]
      .slice(0, oddUpTo(living.length)),
  );
  return {
    promote: [],
    demote: voters.filter((seat) => !kept.has(seat)).map(({ id }) => id),
    remove: [],
  };
}

/** More votes where there are more members, and those of the dead to the living. */
function filling(seats: readonly Seat[]): SeatChange | undefined {
  const voters = seats.filter(({ votes }) => votes);
  const spare = spares(seats);
  const dead = voters.filter(({ stays, gone }) => gone || !stays);
  const able = voters.length - dead.length + spare.length;
  const more = oddUpTo(able + dead.length) - voters.length;
  if (more > 0 && spare.length >= more) {
    return { promote: spare.slice(0, more).map(({ id }) => id), demote: [], remove: [] };
  }
  const first = dead.find(({ gone }) => gone) ?? dead[0];
  if (first === undefined || spare.length === 0) return undefined;
  return { promote: [spare[0]!.id], demote: [first.id], remove: [] };
}

/** Five votes become three when only three members are left: who is gone never votes again, so all three would be needed. */
function shrinking(seats: readonly Seat[]): SeatChange | undefined {
  const lost = seats.filter(({ votes, gone }) => votes && gone).map(({ id }) => id);
  if (lost.length !== 2 || seats.length !== MOST_VOTERS) return undefined;
  return seats.every(({ votes }) => votes) ? { promote: [], demote: lost, remove: [] } : undefined;
}

/** A vote moves to a zone that has fewer by two. */
function spreading(seats: readonly Seat[], leader: string): SeatChange | undefined {
  const counts = votesByZone(seats);
  const spare = spares(seats)[0];
  if (spare === undefined) return undefined;
  const crowded = seats.filter(({ votes, id }) => votes && id !== leader)
    .find((seat) => counts(seat) - counts(spare) >= 2);
  return crowded && { promote: [spare.id], demote: [crowded.id], remove: [] };
}

/** Members that could vote, those of the zones with the fewest votes first. */
function spares(seats: readonly Seat[]): readonly Seat[] {
  const counts = votesByZone(seats);
  return seats.filter(({ votes, stays, ready, gone }) => !votes && stays && ready && !gone)
    .sort((a, b) => counts(a) - counts(b));
}

/** Votes in the zone of a seat. A member without one stands alone. */
function votesByZone(seats: readonly Seat[]): (seat: Seat) => number {
  const counts = new Map<string, number>();
  for (const { zone, votes, gone } of seats) {
    if (zone !== undefined && votes && !gone) counts.set(zone, (counts.get(zone) ?? 0) + 1);
  }
  return ({ zone, votes }) => zone === undefined ? Number(votes) : counts.get(zone) ?? 0;
}
