/**
 * Protocol levels, for the modules that run on the control plane.
 *
 * @module
 */
import { listed } from "../../kit/pure/words.ts";
import { type Feature, levelFor } from "./core/features.ts";
import { levelOf, supports } from "./core/levels.ts";
import type { State } from "./core/state.ts";
import { ClusterError } from "./errors.ts";

export { levelOf };

/**
 * The error for an operation that needs a higher protocol level. It names the members that lack it.
 *
 * @param action The operation, such as `increment a key`.
 * @param feature The feature that the operation needs.
 */
export function upgradePending(state: State, action: string, feature: Feature): ClusterError {
  const level = levelFor(feature);
  const old = state.members.filter((member) => !supports(member, level))
    .map(({ name, session }) => session === undefined ? `${name} (down)` : name);
  // The state of a client lists no members.
  const remedy = state.members.length === 0
    ? "upgrade @ck/cluster, or raise 'maxProtocol', on them"
    : old.length === 0
    ? "the upgrade is not committed yet, so try again"
    : `upgrade @ck/cluster, or raise 'maxProtocol', on ${listed(old, ", ")}`;
  return new ClusterError(
    "upgradePending",
    `Cannot ${action} as all members must support protocol version ${level}: ${remedy}`,
  );
}
