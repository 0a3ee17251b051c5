import { listed, shown } from "../../../kit/pure/words.ts";
import type { MemberContext } from "../../coordination/member_context.ts";

/** Names the kinds that a member which can own objects has not declared. */
export function missingKinds(
  { state: { members, partitions }, monitor }: MemberContext,
): readonly string[] {
  const live = members.filter(({ session }) => session !== undefined);
  const kinds = new Set(live.flatMap(({ id }) => monitor.reportOf(id)?.kinds ?? []));
  if (kinds.size === 0) return [];
  const owners = live.filter(({ id, weight }) =>
    monitor.reportOf(id)?.isStarting === false &&
    (weight > 0 || partitions.some(({ leader }) => leader?.member === id))
  );
  return [...kinds].sort().flatMap((kind) => {
    const lacking = owners.filter(({ id }) => !monitor.reportOf(id)!.kinds.includes(kind));
    if (lacking.length === 0) return [];
    const names = listed(lacking.map(({ name }) => name), ", ");
    return `object kind ${shown(kind)} is not declared on ${names}: ` +
      "call objects() there, or set weight: 0";
  });
}
