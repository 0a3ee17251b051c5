import { count } from "../../../kit/pure/shapes.ts";
import type { Declared } from "../../coordination/core/commands.ts";
import { hasFeature } from "../../coordination/core/features.ts";
import { OLDEST_DECLARATION } from "../../coordination/core/reducer/policies.ts";
import type { State } from "../../coordination/core/state.ts";

/** Checks the version of a client's declaration. A restoration loses it below protocol level 8, which cannot compare it. */
export function declaredBy(state: State, version: number | undefined, ifAbsent: boolean): Declared {
  if (version === undefined) return {};
  if (!count(version)) throw new TypeError("Cannot declare a policy as its version is malformed");
  if (!ifAbsent) return { declaredVersion: 0 };
  return hasFeature(state, "reclaimedPolicies")
    ? { declaredVersion: Math.max(version, OLDEST_DECLARATION) }
    : {};
}
