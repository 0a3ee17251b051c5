/**
 * Words the errors of values that are too large, for all services.
 *
 * @module
 */
import { ClusterError } from "../coordination/errors.ts";

/**
 * Returns the refused action with its place, and the limit, as in `publish to the channel "news" as
 * a message must have at most 100 bytes`. It is called only for an error.
 */
export type SizeRule = () => string;

/** The text of a {@link SizeRule} for a limit in characters. */
export function jsonRule(action: string, what: string, maxLength: number): string {
  return `${action} as ${what} must have at most ${maxLength} characters as JSON`;
}

/** @param hasBinary Whether the size includes binary data in Base64. */
export function tooLarge(rule: string, size: number | string, hasBinary: boolean): ClusterError {
  const cause = hasBinary ? ", in which binary data counts a third more, as Base64" : "";
  return new ClusterError(
    "tooLarge",
    `Cannot ${rule}: current value is ${size}${cause}. Split it, or keep it elsewhere`,
  );
}
