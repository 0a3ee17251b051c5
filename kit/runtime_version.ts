/** The oldest version of each runtime, which `deno task install:check` tests. */
export const OLDEST_RUNTIMES: Readonly<Record<"Deno" | "Bun" | "Node", string>> = Object.freeze({
  Deno: "2.6",
  Bun: "1.4",
  Node: "22.3",
});

type Versions = Readonly<Record<string, string | undefined>>;

/** @param action Such as `create a member`. @throws {Error} On a runtime that is too old. */
export function assertSupportedRuntime(
  action: string,
  versions: Versions = globalThis.process?.versions ?? {},
): void {
  // Deno and Bun also report a version of Node.
  const name = versions.deno ? "Deno" : versions.bun ? "Bun" : "Node";
  const oldest = OLDEST_RUNTIMES[name];
  const version = versions[name.toLowerCase()];
  if (version === undefined || !(rankOf(version) < rankOf(oldest))) return;
  throw new Error(
    `Cannot ${action} as @ck/cluster needs ${name} ${oldest} or later: current version is ${version}`,
  );
}

function rankOf(version: string): number {
  const [major, minor] = version.split(".");
  return 1_000 * Number(major) + Number(minor);
}
