/**
 * Aborts, combines and reports the failures of a discovery.
 *
 * @module
 */
import { abortable } from "@std/async";
import { listed, messageOf, shown } from "../kit/pure/words.ts";
import type { DiscoverOptions, Discovery } from "./discovery.ts";

/** Settles as `promise` does, or rejects with the reason of `signal`, if there is one. */
export function untilAborted<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  return signal === undefined ? promise : abortable(promise, signal);
}

/** The name exists and has no address (NODATA, RFC 2308), so there are no known peers. */
export class NoRecordsError extends AggregateError {
  /** For `switch` across realms. */
  override readonly name = "NoRecordsError";
  /** Takes the failures of all attempts. */
  constructor({ errors, message }: AggregateError) {
    super(errors, message);
  }
}

/** Combines failures into one error whose message lists them. */
export function allFailed(errors: readonly unknown[], rule: string): AggregateError {
  return new AggregateError(errors, `${rule}: ${listed(errors.map(messageOf), "; ")}`);
}

/**
 * Calls a source that a user may have written. An entry that is no string is reported and skipped.
 *
 * @throws {TypeError} When the result is no array.
 */
export async function discovered(
  discovery: Discovery,
  options: DiscoverOptions = {},
): Promise<readonly string[]> {
  const found: unknown = await discovery.discover(options);
  const misuse = (rule: string, value: unknown): TypeError =>
    new TypeError(`Cannot discover peers as ${rule}: current value is ${shown(value)}`);
  if (!Array.isArray(found)) throw misuse("they must come in an array", found);
  return found.filter((entry) => {
    if (typeof entry === "string") return true;
    const error = misuse("each address must be a string", entry);
    options.onFailure?.(Object.freeze({ source: discovery.source, error, isInvalid: true }));
    return false;
  });
}

/**
 * Runs a step that the whole source depends on. Its failure goes to `onFailure`, and fails the
 * source.
 */
export async function reported<T>(
  source: string,
  { signal, onFailure }: DiscoverOptions,
  part: () => Promise<T>,
): Promise<T> {
  try {
    return await part();
  } catch (error) {
    signal?.throwIfAborted();
    onFailure?.(Object.freeze({ source, error }));
    throw allFailed([error], `Cannot discover peers by ${source}`);
  }
}
