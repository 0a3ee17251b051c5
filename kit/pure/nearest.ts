/**
 * Finds the name that a misspelt one was meant to be.
 *
 * @module
 */

/** A shorter name is the beginning of too many others. */
const MIN_PREFIX_CHARS = 3;
const MAX_NAME_CHARS = 100;

/**
 * The known name that is within two edits (one for a short name), or else one that begins or
 * continues the given name. Case and punctuation do not count.
 */
export function nearest(name: string, known: readonly string[]): string | undefined {
  const given = normalized(name.slice(0, MAX_NAME_CHARS));
  const maxEdits = given.length <= 4 ? 1 : 2;
  let best: string | undefined;
  let bestEdits = Infinity;
  for (const candidate of known) {
    const other = normalized(candidate);
    const edits = editDistance(given, other);
    const isPrefix = Math.min(given.length, other.length) >= MIN_PREFIX_CHARS &&
      (given.startsWith(other) || other.startsWith(given));
    if ((edits <= maxEdits || isPrefix) && edits < bestEdits) {
      [best, bestEdits] = [candidate, edits];
    }
  }
  return best;
}

/** A sentence to append to the error for an unknown name; empty if no known name is near. */
export function suggestion(name: string, known: readonly string[], prefix: string = ""): string {
  const meant = nearest(name, known);
  return meant === undefined ? "" : `. Did you mean '${prefix}${meant}'?`;
}

function normalized(name: string): string {
  return name.toLowerCase().replace(/[^a-z\d]/g, "");
}

/** The optimal string alignment distance: insertions, deletions, substitutions and adjacent swaps. */
function editDistance(a: string, b: string): number {
  const rows = [Array.from({ length: b.length + 1 }, (_, j) => j)];
  for (let i = 1; i <= a.length; i++) {
    const [above, row] = [rows[i - 1]!, rows[i] = [i]];
    for (let j = 1; j <= b.length; j++) {
      const isSwap = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      row[j] = Math.min(
        above[j]! + 1,
        row[j - 1]! + 1,
        above[j - 1]! + Number(a[i - 1] !== b[j - 1]),
        isSwap ? rows[i - 2]![j - 2]! + 1 : Infinity,
      );
    }
  }
  return rows[a.length]![b.length]!;
}
