/**
 * A sandboxed processor of BullMQ imports the application's modules again, under an entry file of
 * BullMQ. Its `Cluster.join()` therefore finds no copies of the application.
 *
 * @module
 */

export const SANDBOX_REMEDY =
  "In a sandboxed processor of BullMQ, use createClient() with the application's address and secret instead of Cluster.join()";

/** In the caches of Deno and Bun, a version follows the package's name. */
const ENTRY_FILE = /\/bullmq([/@]\d[^/]*)?\/dist\/(cjs|esm)\/classes\/main(-worker)?\.js$/;

/** Whether this process or thread runs a sandboxed processor. */
export function isSandbox(entryFile: string = globalThis.process.argv[1] ?? ""): boolean {
  return ENTRY_FILE.test(entryFile.replaceAll("\\", "/"));
}
