/** One replacement in one source file of the protocol. */
export interface Patch {
  /** Path relative to `gossip/`, to `raft/` for Raft bugs, or to the root for cluster bugs. */
  readonly file: string;
  /** A string that occurs exactly once in the file. */
  readonly search: string;
  /** The replacement text. */
  readonly replace: string;
}

/** A bug that is planted into a copy of the protocol, to see whether the simulator finds it. */
export interface PlantedBug {
  /** Its name, kebab-case. */
  readonly name: string;
  /** A one-sentence description of the bug. */
  readonly what: string;
  /** The invariants that are expected to detect the bug. */
  readonly caughtBy: readonly string[];
  readonly patches: readonly Patch[];
}

/**
 * Applies a patch.
 *
 * @throws {RangeError} When `search` does not occur exactly once. Update the patch to the source.
 */
export function patched(source: string, patch: Patch): string {
  const first = source.indexOf(patch.search);
  if (first < 0 || source.indexOf(patch.search, first + 1) >= 0) {
    throw new RangeError(
      `Cannot plant a bug in ${patch.file} as the text must occur exactly once: current value is ${
        JSON.stringify(patch.search)
      }`,
    );
  }
  return source.slice(0, first) + patch.replace + source.slice(first + patch.search.length);
}
