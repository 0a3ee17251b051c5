/**
 * V8 passes many small values to another thread twice as fast in one JSON text as in a clone. Bun's
 * clone is the faster.
 *
 * @module
 */
const MIN_ITEMS = 64;
const MAX_STRING_LENGTH = 1_024;

/** `null` is not, as it stands for `undefined`. */
function isPackable(item: unknown): boolean {
  return typeof item === "string"
    ? item.length <= MAX_STRING_LENGTH
    : item === undefined || Number.isFinite(item);
}

export function packBatch(batch: readonly unknown[]): readonly unknown[] | string {
  return batch.length >= MIN_ITEMS && !("Bun" in globalThis) && batch.every(isPackable)
    ? JSON.stringify(batch)
    : batch;
}

export function unpackBatch(packed: readonly unknown[] | string): readonly unknown[] {
  return typeof packed === "string"
    ? (JSON.parse(packed) as unknown[]).map((item) => item ?? undefined)
    : packed;
}
