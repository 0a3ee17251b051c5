/**
 * The errors of calls that no member has served.
 *
 * @module
 */
import { rootMessageOf } from "../../member/routing/retry.ts";
import { REFUSALS } from "../../member/relay/protocol.ts";
import { ClusterError } from "../../coordination/errors.ts";
import { listed } from "../../../kit/pure/words.ts";
import { NotServedError } from "../../../transport/protocols/protocols.ts";
import { SecretError } from "../../../transport/rpc/secret.ts";

/** Why an address did not serve a request. */
export interface Failure {
  readonly reason: string;
  readonly why: string;
}

export function failureOf(error: unknown): Failure {
  if (error instanceof ClusterError) return { reason: error.reason, why: error.message };
  if (error instanceof SecretError) return { reason: "otherSecret", why: error.message };
  return error instanceof NotServedError
    ? { reason: "upgradePending", why: "it serves no clients: upgrade @ck/cluster on it" }
    : { reason: "unreachable", why: rootMessageOf(error) };
}

/** Names the failure at each address. */
export function describe(failures: ReadonlyMap<string, Failure>): string {
  const causes = [...failures].map(([addr, { why }]) =>
    why.startsWith(addr) ? why : `${addr}: ${why}`
  );
  return listed(causes, "; ") || "no address is known: give a member's own port in 'endpoints'";
}

export function errorOf(
  reason: string,
  failures: ReadonlyMap<string, Failure>,
  mayHaveRun: boolean,
): ClusterError {
  const why = describe(failures);
  const done = mayHaveRun ? "it may have been done" : "nothing was done";
  return new ClusterError(reason, `Cannot finish the call to the cluster, ${done}: ${why}`, {
    outcome: mayHaveRun ? "unknown" : "not-done",
  });
}

/** Given the failures at all addresses, returns the reason that no retry can overcome, if any. */
export function permanentReasonOf(failures: readonly Failure[]): string | undefined {
  const reasons = failures.map(({ reason }) => reason);
  if (reasons.includes("otherSecret")) return "otherSecret";
  const isPermanent = failures.every(({ reason, why }) =>
    reason === "unknownKind" || (reason === "upgradePending" && why !== REFUSALS.lowLevel)
  );
  return isPermanent ? reasons[0] ?? "unreachable" : undefined;
}

/** Returns the most telling reason for a call that found no member in time. */
export function outageReasonOf(failures: readonly Failure[]): string {
  const reasons = failures.map(({ reason }) => reason);
  if (reasons.includes("noMajority")) return "noMajority";
  return reasons.findLast((reason) => reason !== "timeout") ?? "timeout";
}
