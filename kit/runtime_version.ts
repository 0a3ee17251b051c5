/** The oldest Node with `Promise.withResolvers` and `process.getBuiltinModule`. */
const [MAJOR, MINOR] = [22, 3];

/** @param action Such as `create a member`. @throws {Error} On a version of Node that is too old. */
export function assertSupportedRuntime(action: string): void {
  if ("Deno" in globalThis || "Bun" in globalThis) return;
  const version = globalThis.process?.versions?.node;
  const [major = MAJOR, minor = MINOR] = version?.split(".").map(Number) ?? [];
  if (major > MAJOR || (major === MAJOR && minor >= MINOR)) return;
  throw new Error(
    `Cannot ${action} as @ck/cluster needs Node ${MAJOR}.${MINOR} or later: current version is ${version}`,
  );
}
