/**
 * Releases a node's resources.
 *
 * @module
 */

interface Closable {
  close(): Promise<void>;
}

/**
 * Closes the transport and stores. The log is last because its lock covers the snapshots. Missing
 * components, as with invalid options, are skipped.
 *
 * @returns The outcome of each close.
 */
export async function closeResources(
  { transport, snapshots, log }: Partial<Record<"transport" | "snapshots" | "log", Closable>>,
): Promise<readonly PromiseSettledResult<void>[]> {
  const close = async (part?: Closable) => await part?.close();
  const others = await Promise.allSettled([transport, snapshots].map(close));
  return [...others, ...await Promise.allSettled([close(log)])];
}
