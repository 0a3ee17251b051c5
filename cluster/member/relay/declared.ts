import { count } from "../../../kit/pure/shapes.ts";
import type { Declared } from "../../coordination/core/commands.ts";
import { NEW_DECLARATION, OLDEST_DECLARATION } from "../../coordination/core/reducer/policies.ts";
import { checkName, checkPolicy, type StorePolicyOptions } from "../../store/caller/arguments.ts";
import { commitPolicy } from "../../store/caller/policy.ts";
import type { StoreContext } from "../../store/caller/member.ts";
import { type ClientRequest, unknownRequest } from "./protocol.ts";

/** Checks the version of a client's declaration. */
export function declaredBy(version: number | undefined, ifAbsent: boolean): Declared {
  if (version === undefined) throw unknownRequest();
  if (!count(version)) throw new TypeError("Cannot declare a policy as its version is malformed");
  return { declaredVersion: ifAbsent ? Math.max(version, OLDEST_DECLARATION) : NEW_DECLARATION };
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
  const origin = { ...declaredBy(declaredVersion, ifAbsent), order, isFirst };
  return await context.calls.run(
    "configure a store",
    {},
    () => commitPolicy(context, store, policy, origin),
  );
}
