/** The oldest version of each runtime that is not refused, which `deno task install:check` tests. */
export const OLDEST_RUNTIMES: Readonly<Record<"Deno" | "Bun" | "Node", string>> = Object.freeze({
  Deno: "2.6",
  Bun: "1.4",
  Node: "22.3",
});

/**
 * The version of Node that the package requires. Older ones are not refused down to
 * {@link OLDEST_RUNTIMES}, so that programs of earlier releases keep running.
 */
export const REQUIRED_NODE = "26";

/** The first version of Deno on which every feature works. */
export const RECOMMENDED_DENO = "2.8.1";

/** The first and last version of Deno whose `node:` modules break each feature. */
const BROKEN_ON_DENO = {
  // `checkPrivateKey()` is missing.
  "a TLS certificate": ["0.0.0", "2.7.2"],
  // `listen()` throws "Invalid port".
  "a TLS server": ["0.0.0", "2.7.11"],
  // Every client counts as authorized, and its certificate cannot be read.
  "mutual TLS": ["0.0.0", "2.7.13"],
  // These three need more of `node:http` and `node:https` than there is.
  "--ca or --cert": ["0.0.0", "2.7.12"],
  "etcd()": ["0.0.0", "2.7.12"],
  "kubernetesPeers()": ["0.0.0", "2.7.12"],
  // A response of `node:https` that breaks is an uncaught error. Other clients use `fetch` instead.
  "a client's 'tls' with 'serverName', a proxy or no verification": ["0.0.0", "2.7.12"],
  "PostgreSQL over TLS": ["2.7.12", "2.7.12"],
  // Direct streams were not tried with `useUserBuffer()` there, and do without it.
  "reading into a buffer": ["0.0.0", "2.9.5"],
} as const;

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
  const required = name === "Node" ? REQUIRED_NODE : oldest;
  throw new Error(
    `Cannot ${action} as @ck/cluster needs ${name} ${required} or later: current version is ${version}`,
  );
}

/** @param action Such as `listen`. @throws {Error} On a version of Deno that breaks the feature. */
export function assertDenoSupports(
  action: string,
  feature: keyof typeof BROKEN_ON_DENO,
  version: string | undefined = globalThis.process?.versions?.["deno"],
): void {
  if (!isBrokenOnDeno(feature, version)) return;
  throw new Error(
    `Cannot ${action} as ${feature} does not work on Deno ${version}: upgrade to Deno ${RECOMMENDED_DENO} or later`,
  );
}

/** Whether this is a version of Deno that breaks the feature. */
export function isBrokenOnDeno(
  feature: keyof typeof BROKEN_ON_DENO,
  version: string | undefined = globalThis.process?.versions?.["deno"],
): boolean {
  const [first, last] = BROKEN_ON_DENO[feature];
  return version !== undefined && rankOf(version) >= rankOf(first) &&
    rankOf(version) <= rankOf(last);
}

function rankOf(version: string): number {
  // A canary's version ends with its commit, as in `2.8.0+1a2b3c4`.
  const [major, minor, patch = 0] = version.split(".").map((part) => parseInt(part));
  return 1_000_000 * major! + 1_000 * minor! + patch;
}
