/**
 * The errors of calls that no member has served.
 *
 * @module
 */
import { type ClientResponse, REFUSALS } from "../../member/relay/protocol.ts";
import { rootMessageOf } from "../../member/routing/retry.ts";
import { ClusterError } from "../../coordination/errors.ts";
import { listed } from "../../../kit/pure/words.ts";
import { decodeError } from "../../member/relay/errors.ts";
import { NotServedError } from "../../../transport/protocols/protocols.ts";
import { SecretError } from "../../../transport/rpc/secret.ts";

/** Why an address did not serve a request. */
export interface Failure {
  readonly reason: string;
  readonly why: string;
}

const REASONS = {
  noSecret: "otherSecret",
  closing: "unreachable",
  noMajority: "noMajority",
  noObjects: "unknownKind",
} as const;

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

export function refusalOf(why: keyof typeof REFUSALS): ClusterError {
  return new ClusterError(REASONS[why], REFUSALS[why]);
}

/** @param mayHaveRun Whether an earlier attempt of the call may have taken effect. */
export function thrownBy(
  response: ClientResponse & { readonly type: "threw" },
  mayHaveRun: boolean,
): Error {
  const { outcome } = response;
  const error = decodeError(response);
  return outcome ? Object.assign(error, { outcome: mayHaveRun ? "unknown" : outcome }) : error;
}

/** @throws {Error} The member's refusal, or what it threw. */
export function valueOf(response: ClientResponse): string {
  if (response.type === "refused") throw refusalOf(response.why);
  if (response.type === "interrupted") throw refusalOf("closing");
  if (response.type === "threw") throw thrownBy(response, false);
  return response.value;
}

/** Given the failures at all addresses, returns the reason that no retry can overcome, if any. */
export function permanentReasonOf(failures: readonly Failure[]): string | undefined {
  const reasons = failures.map(({ reason }) => reason);
  if (reasons.includes("otherSecret")) return "otherSecret";
  const isPermanent = reasons.every((reason) =>
    reason === "unknownKind" || reason === "upgradePending"
  );
  return isPermanent ? reasons[0] ?? "unreachable" : undefined;
}

/** Returns the most telling reason for a call that found no member in time. */
export function outageReasonOf(failures: readonly Failure[]): string {
  const reasons = failures.map(({ reason }) => reason);
  if (reasons.includes("noMajority")) return "noMajority";
  return reasons.findLast((reason) => reason !== "timeout") ?? "timeout";
}
