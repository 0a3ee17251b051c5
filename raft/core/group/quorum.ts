/**
 * Majority and joint quorums (§6). A joint decision needs a majority of both voter sets. An empty
 * set imposes no constraint.
 *
 * @module
 */

/** The outcome of an election. */
export type VoteResult = "won" | "lost" | "pending";

/**
 * Returns the highest value reached by a majority of `values[0 … count)`, which is the ⌈(count + 1)
 * / 2⌉-th largest. An empty set yields `Infinity`, so `Math.min` combines joint quorums. Reorders
 * `values`.
 *
 * Insertion sort is faster than the native sort for groups of up to seven.
 */
export function majorityValue(values: number[] | Float64Array, count: number): number {
  if (count === 0) return Infinity;
  for (let i = 1; i < count; i++) {
    const value = values[i]!;
    let j = i - 1;
    for (; j >= 0 && values[j]! > value; j--) values[j + 1] = values[j]!;
    values[j + 1] = value;
  }
  // In ascending order, `count - majority` values precede the result.
  return values[count - (count >> 1) - 1]!;
}

/**
 * Tallies votes: won with ⌊n/2⌋ + 1 grants, and lost once that is impossible. An empty set wins.
 */
export function majorityVote(
  voters: readonly string[],
  votes: ReadonlyMap<string, boolean>,
): VoteResult {
  if (voters.length === 0) return "won";
  let granted = 0;
  let missing = 0;
  for (const voter of voters) {
    const vote = votes.get(voter);
    if (vote === undefined) missing++;
    else if (vote) granted++;
  }
  const needed = (voters.length >> 1) + 1;
  if (granted >= needed) return "won";
  return granted + missing >= needed ? "pending" : "lost";
}

/** Tallies a joint election: won if both sets are won, and lost if either is lost. */
export function jointVote(
  voters: readonly string[],
  votersOutgoing: readonly string[],
  votes: ReadonlyMap<string, boolean>,
): VoteResult {
  const incoming = majorityVote(voters, votes);
  const outgoing = majorityVote(votersOutgoing, votes);
  if (incoming === outgoing) return incoming;
  return incoming === "lost" || outgoing === "lost" ? "lost" : "pending";
}
