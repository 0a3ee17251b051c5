/**
 * Formats the cause of a connection failure.
 *
 * @module
 */

/** Returns the innermost cause on one line, without runtime and OpenSSL prefixes. */
export function reasonOf(error: unknown): string {
  let inner = error;
  while (inner instanceof Error && inner.cause !== undefined) inner = inner.cause;
  const text = inner instanceof Error ? inner.message : String(inner);
  const [, alert] = /SSL routines:[^:]*:([^:\n]+)/.exec(text) ?? [];
  return alert ?? text.replace(/^.*client error \(Connect\): /, "").trim();
}
