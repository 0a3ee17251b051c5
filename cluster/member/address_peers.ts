import type { RuntimeContext } from "./runtime_context.ts";

/** Each member checks its address with this many others, so that the checks grow with the cluster and not with its square. */
const MAX_MEMBERS = 3;

/** The addresses at which a member looks for peers that can check its advertised address. */
export function addressPeers(
  { strategy, state }: Pick<RuntimeContext, "strategy" | "state">,
  seeds: readonly string[],
): readonly string[] {
  const live = state.members.filter(({ session }) => session !== undefined);
  const at = live.findIndex(({ id }) => id === strategy.member);
  const next = [...live.slice(at + 1), ...live.slice(0, Math.max(0, at))].slice(0, MAX_MEMBERS);
  // A member that receives no state knows its cluster only through these.
  const outside = [...seeds, ...strategy.contacts ?? []];
  const others = outside.filter((addr) => !live.some((member) => member.addr === addr));
  return [...new Set([...next.map(({ addr }) => addr), ...others])];
}
