/**
 * The end of what a node was given to live on.
 *
 * @module
 */

interface Closable {
  close(): Promise<void>;
}

/**
 * Closes what a node lives on, the log last: its lock covers the snapshots. A part that is missing, as among options that were refused,
 * keeps none of the others open.
 *
 * @returns What came of each.
 */
export async function letGo(
  { transport, snapshots, log }: Partial<Record<"transport" | "snapshots" | "log", Closable>>,
): Promise<readonly PromiseSettledResult<void>[]> {
  const close = async (part?: Closable) => await part?.close();
  const others = await Promise.allSettled([transport, snapshots].map(close));
  return [...others, ...await Promise.allSettled([close(log)])];
}
