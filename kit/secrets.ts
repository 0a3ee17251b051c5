/**
 * Validation of the options about secrets. No message shows a secret.
 *
 * @module
 */
import { trimSecret } from "./environment.ts";
import { misuse } from "./pure/options.ts";
import { shown } from "./pure/words.ts";

/**
 * The use of a secret for encryption.
 *
 * - `"required"` always encrypts.
 * - `"preferred"` encrypts, unless the peer has `"off"`.
 * - `"off"` only authenticates, unless the peer has `"required"`.
 */
export type Encryption = "preferred" | "required" | "off";

/** Each costs a trial decryption per handshake. */
const MAX_ACCEPTED_SECRETS = 8;
/** The length that a secret needs beyond loopback. */
export const MIN_SECRET_CHARS = 16;

/** Returns the secret without surrounding line breaks, or `undefined` for `false`. @throws {TypeError} When it is malformed. */
export function checkSecret(action: string, secret: unknown): string | undefined {
  if (secret === undefined || secret === false) return undefined;
  if (isSecret(secret)) return trimSecret(secret);
  throw new TypeError(
    `Cannot ${action} as 'secret' must be a string of 1 to 200 characters, without a line break, or false`,
  );
}

/** @throws {TypeError} When one is malformed, there are too many, or there is no primary secret. */
export function checkAcceptedSecrets(
  action: string,
  secrets: unknown,
  primary: string | undefined,
  { source = "'acceptedSecrets'", primarySource = "'secret'" }: {
    readonly source?: string;
    readonly primarySource?: string;
  } = {},
): readonly string[] {
  const error = (rule: string) => new TypeError(`Cannot ${action} as ${source} ${rule}`);
  if (secrets === undefined) secrets = [];
  if (!Array.isArray(secrets) || secrets.length > MAX_ACCEPTED_SECRETS) {
    throw error(`must be a list of up to ${MAX_ACCEPTED_SECRETS} secrets`);
  }
  if (secrets.length > 0 && primary === undefined) {
    throw error(`needs a primary secret: give it as ${primarySource}`);
  }
  if (Array.from(secrets).every(isSecret)) return Object.freeze(secrets.map(trimSecret));
  throw error("must hold strings of 1 to 200 characters, without a line break");
}

/** Whether a value is an {@link Encryption}. */
export function isEncryption(value: unknown): value is Encryption {
  return value === "preferred" || value === "required" || value === "off";
}

/** @throws {TypeError} When the value is unknown, or `"required"` without a secret. */
export function checkEncryption(
  action: string,
  secret: string | undefined,
  value: unknown = secret === undefined ? "preferred" : "required",
): Encryption {
  if (!isEncryption(value)) {
    const rule = `'encryption' must be "preferred", "required" or "off"`;
    throw new TypeError(misuse(action, rule, shown(value)));
  }
  if (value !== "required" || secret !== undefined) return value;
  throw new TypeError(`Cannot ${action} as required 'encryption' needs a 'secret'`);
}

/** Whether all secrets are short enough to be guessed from a recorded handshake. One long one permits a rotation. */
export function areShort(secrets: readonly string[]): boolean {
  return secrets.every(({ length }) => length < MIN_SECRET_CHARS);
}

function isSecret(value: unknown): value is string {
  // deno-lint-ignore no-control-regex
  return typeof value === "string" && /^[^\u0000-\u001f\u007f]{1,200}$/u.test(trimSecret(value));
}
