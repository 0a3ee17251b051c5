/**
 * Settings from environment variables, as people save them.
 *
 * @module
 */

/** The value of a variable; `undefined` if it is not set, and `null` if Deno denies access. */
export function readVariable(name: string): string | null | undefined {
  try {
    return globalThis.process.env[name];
  } catch {
    return null;
  }
}

/** A secret without the line breaks that `echo`, editors and YAML leave around it. Spaces stay: running members use them as part of the key. */
export function trimSecret(secret: string): string {
  return secret.replace(/^[\r\n]+|[\r\n]+$/g, "");
}
