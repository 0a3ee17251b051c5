/**
 * Turns a member's response into the client's value or error.
 *
 * @module
 */
import { ClusterError } from "../../coordination/errors.ts";
import { decodeError } from "./errors.ts";
import { type ClientResponse, REFUSALS } from "./protocol.ts";

const REASONS = {
  noSecret: "otherSecret",
  closing: "unreachable",
  noMajority: "noMajority",
  noObjects: "unknownKind",
  lowLevel: "upgradePending",
  oldRelease: "upgradePending",
} as const;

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
