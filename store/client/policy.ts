import type { MemberContext } from "../../coordination/member_context.ts";
import { levelOf } from "../../coordination/protocol.ts";
import { warnOnce } from "./arguments.ts";

/** How a store limits its memory, in the whole cluster. */
export interface Policy {
  readonly name: string;
  readonly evict: boolean;
  readonly maxBytes?: number;
}

/**
 * Commits a policy as soon as the protocol level allows. A process proposes each policy once, so
 * that members with different code do not overwrite each other with every request.
 */
export function declarePolicy(context: MemberContext, policy: Policy): void {
  const { name, evict, maxBytes } = policy;
  const declared = context.service(
    "store policies",
    () => new Map<string, { policy: Policy; done: Promise<void> }>(),
  );
  const isSame = (other: Policy | undefined) =>
    (other?.evict ?? false) === evict && other?.maxBytes === maxBytes;
  const previous = declared.get(name);
  if (previous !== undefined && isSame(previous.policy)) return;
  const commit = async () => {
    await previous?.done;
    await context.until((state) => levelOf(state) >= 2, "configure a store");
    if (isSame(context.state.stores?.find((store) => store.name === name))) return;
    if ((await context.propose({ type: "configureStore", ...policy })).done) return;
    declared.delete(name);
    warnOnce(
      context,
      "a store's evict and maxBytes are ignored, as 1,024 stores have a policy: use key prefixes in fewer stores",
    );
  };
  declared.set(name, { policy, done: commit().catch(() => {}) }); // the member has closed
}
