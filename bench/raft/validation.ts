import type { AppliedReply } from "./line_protocol.ts";

/**
 * The reason why a measurement is invalid, or `undefined`. All nodes must have applied the same
 * commands in the same order, and their number must match the acknowledgements, allowing for
 * unknown outcomes.
 *
 * @param states Of all nodes that run, once all have applied the same index.
 * @param earlier Acknowledged by processes that no longer run.
 */
export function validationProblem(
  states: readonly AppliedReply[],
  earlier = 0,
): string | undefined {
  const first = states[0]!;
  if (states.some(({ applied, hash }) => applied !== first.applied || hash !== first.hash)) {
    return `the nodes differ: ${
      states.map(({ applied, hash }) => `${applied} ${hash}`).join(", ")
    }`;
  }
  const acknowledged = states.reduce((sum, state) => sum + state.acknowledged, earlier);
  const unknown = states.reduce((sum, state) => sum + state.unknown, 0);
  return first.applied < acknowledged || first.applied > acknowledged + unknown
    ? `${acknowledged} acknowledged and ${unknown} unknown, but ${first.applied} applied`
    : undefined;
}
