/** The part of the global `process` that is used here. */
interface Runtime {
  readonly process: { getBuiltinModule?(name: string): unknown };
}

/**
 * Loads `node:crypto` lazily. An import would cost every program on Bun 4 MB of memory, and few
 * need it.
 *
 * @throws {Error} On Node before 22.3.
 */
export function nodeCrypto(): typeof import("node:crypto") {
  const found = (globalThis as unknown as Runtime).process.getBuiltinModule?.("node:crypto");
  if (found === undefined) {
    throw new Error("Cannot use keys as the runtime must be Node 26 or newer, Bun or Deno 2");
  }
  return found as typeof import("node:crypto");
}
