import { type Hello, NO_POSITION } from "../core/bootstrap/hello.ts";
import { nameOf } from "../core/state.ts";
import type { Strategy } from "../strategy.ts";
import type { RaftIdentity } from "./identity.ts";

/**
 * What a member knows of its cluster without a leader.
 *
 * @param answering The peers that have responded lately.
 * @param isSuspended Whether its history has lost to a peer's.
 */
export function rememberedBy(
  { group, state }: RaftIdentity,
  answering: readonly Hello[],
  isSuspended: boolean,
): Strategy["remembered"] {
  const voters = group?.voters.map(([id, addr]) => ({ name: nameOf(id), addr })) ?? [];
  const all = [
    ...voters,
    ...state.members,
    ...group?.elections.peers ?? [],
    ...answering,
  ];
  const [base, term, index] = group?.position ?? NO_POSITION;
  return {
    // An older copy that has continued has the latest term, but must not be chosen for recover().
    position: [isSuspended ? 0 : base, term, index],
    members: [...new Map(all.map(({ name, addr }) => [name, { name, addr }])).values()],
  };
}
