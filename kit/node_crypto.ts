/**
 * Loads `node:crypto` lazily. An import would cost every program on Bun 4 MB of memory, and few
 * need it.
 */
export function nodeCrypto(): typeof import("node:crypto") {
  return globalThis.process.getBuiltinModule("node:crypto");
}
