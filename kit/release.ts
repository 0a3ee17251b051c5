/** The version of this package. A test holds it equal to that of the manifests. */
export const RELEASE = "0.10.0";

/** What this process runs. */
export function software(): { readonly release: string; readonly runtime: string } {
  const { deno, bun, node } = globalThis.process.versions;
  return { release: RELEASE, runtime: deno ? `Deno ${deno}` : bun ? `Bun ${bun}` : `Node ${node}` };
}
