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
   * first one needs a full stop. It is never read from the environment. Beyond loopback, a node
   * needs one of 16 characters, or mutual TLS. With `false`, anyone who reaches the port can join.
   *
   * @default {undefined} only this machine can join
   */
  readonly secret?: string | false | undefined;
  /** Up to 8 more secrets that peers may have, to rotate `secret` without downtime. @default {[]} */
  readonly acceptedSecrets?: readonly string[];
}

/** Validated {@link SecretOptions}. */
export interface Secrets {
  readonly secret: string | undefined;
  /** Whether the user chose to admit anyone, by `secret: false`. */
  readonly isOpen: boolean;
  readonly acceptedSecrets: readonly string[];
}

/** @throws {TypeError} When a secret is malformed. */
export function checkSecretOptions(action: string, options: SecretOptions): Secrets {
  const secret = checkSecret(action, options.secret);
  return {
    secret,
    isOpen: options.secret === false,
    acceptedSecrets: checkAcceptedSecrets(action, options.acceptedSecrets, secret),
  };
}
