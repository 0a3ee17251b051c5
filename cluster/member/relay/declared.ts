import { count } from "../../../kit/pure/shapes.ts";
import type { Declared } from "../../coordination/core/commands.ts";
import { hasFeature } from "../../coordination/core/features.ts";
import { NEW_DECLARATION, OLDEST_DECLARATION } from "../../coordination/core/reducer/policies.ts";
import { policyNamed, type State } from "../../coordination/core/state.ts";
import { checkName, checkPolicy, type StorePolicyOptions } from "../../store/caller/arguments.ts";
import { commitPolicy } from "../../store/caller/policy.ts";
import type { StoreContext } from "../../store/caller/member.ts";
import type { ClientRequest } from "./protocol.ts";

/** Checks the version of a client's declaration. A restoration loses it below protocol level 8, which cannot compare it. */
export function declaredBy(state: State, version: number | undefined, ifAbsent: boolean): Declared {
  if (version === undefined) return {};
  if (!count(version)) throw new TypeError("Cannot declare a policy as its version is malformed");
  if (!ifAbsent) return { declaredVersion: NEW_DECLARATION };
  return hasFeature(state, "reclaimedPolicies")
    ? { declaredVersion: Math.max(version, OLDEST_DECLARATION) }
    : {};
}

/** Commits the policy that a client has declared for a store, and resolves to its version. */
export async function declareStorePolicy(
  context: StoreContext,
  { store, policy, ifAbsent, isFirst = false, order, declaredVersion }: ClientRequest & {
    readonly type: "storePolicy";
  },
): Promise<number> {
  checkName("its name", store);
  checkPolicy(policy as StorePolicyOptions);
  const declared = declaredBy(context.state, declaredVersion, ifAbsent);
  const kept = ifAbsent && declared.declaredVersion === undefined
    ? policyNamed(context.state, "stores", store)
    : undefined;
  if (kept !== undefined) {
    if (kept.declaredVersion === undefined) return 0;
    // This client cannot restore the policy, so a commit without a version keeps it from being reclaimed.
    policy = { evict: kept.evict ? "lru" : undefined, maxBytes: kept.maxBytes ?? Infinity };
  }
  const origin = { ...declared, order, isFirst };
  return await context.calls.run(
    "configure a store",
    {},
    () => commitPolicy(context, store, policy, origin),
  );
}
