/**
 * The one check of the runtime's version. Whatever opens or accepts sockets calls it, since older
 * runtimes fail there without a clear error, and mutual TLS admits strangers on Deno up to 2.8.0.
 *
 * @module
 */

/** The oldest supported version of each runtime, which `deno task tools:check oldest` tests. */
export const OLDEST_RUNTIMES: Readonly<Record<"Deno" | "Bun" | "Node", string>> = Object.freeze({
  Deno: "2.9.6",
  Bun: "1.5.0",
  Node: "26.0.0",
});

type Versions = Readonly<Record<string, string | undefined>>;

/**
 * A browser reports no version, and passes.
 *
 * @param action Such as `listen`.
 * @throws {Error} On a runtime that is too old.
 */
export function assertSupportedRuntime(
  action: string,
  versions: Versions = globalThis.process?.versions ?? {},
): void {
  // Deno and Bun also report a version of Node.
  const name = versions.deno ? "Deno" : versions.bun ? "Bun" : "Node";
  const version = versions[name.toLowerCase()];
  if (version === undefined || !isOlder(version, OLDEST_RUNTIMES[name])) return;
  const needed = OLDEST_RUNTIMES[name].replace(/(\.0)+$/, "");
  throw new Error(
    `Cannot ${action} as @ck/cluster needs ${name} ${needed} or later: current version is ${version}`,
  );
}

/** Compares two versions. A suffix, as in a canary's `2.9.6+1a2b3c4`, is ignored. */
export function isOlder(version: string, other: string): boolean {
  return rankOf(version) < rankOf(other);
}

function rankOf(version: string): number {
  const [major, minor = 0, patch = 0] = version.split(".").map((part) => parseInt(part));
  return 1_000_000 * major! + 1_000 * minor + patch;
}
