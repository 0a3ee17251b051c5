/**
 * The secret of a `Node` or a `RaftNode`.
 *
 * @module
 */
import { checkAcceptedSecrets, checkSecret } from "../../kit/secrets.ts";

/** The options that authenticate and encrypt a node's traffic. */
export interface SecretOptions {
  /**
   * A string of 1 to 200 characters that all nodes share, as from `openssl rand -base64 32`. The
   * node then encrypts its traffic and accepts none from peers without the secret, so adding a
   * first one needs a full stop. It is never read from the environment.
   *
   * @default {undefined} anyone who reaches the port can join
   */
  readonly secret?: string | undefined;
  /** Up to 8 more secrets that peers may have, to rotate `secret` without downtime. @default {[]} */
  readonly acceptedSecrets?: readonly string[];
}

/** @throws {TypeError} When a secret is malformed. */
export function checkSecretOptions(
  action: string,
  options: SecretOptions,
): { readonly secret: string | undefined; readonly acceptedSecrets: readonly string[] } {
  const secret = checkSecret(action, options.secret);
  return { secret, acceptedSecrets: checkAcceptedSecrets(action, options.acceptedSecrets, secret) };
}
