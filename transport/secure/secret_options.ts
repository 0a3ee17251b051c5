/**
 * The secret of a `Node` or a `RaftNode`, and the protection that every member needs beyond loopback.
 *
 * @module
 */
import {
  areShort,
  checkAcceptedSecrets,
  checkSecret,
  MIN_SECRET_CHARS,
} from "../../kit/secrets.ts";
import type { ClientTlsOptions } from "../http2/options.ts";
import { currentCredentials } from "../tls/current_credentials.ts";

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

/**
 * The setting that a member lacks before other machines may reach it; `undefined` if it lacks none.
 *
 * @param variable The variable that can replace the option.
 */
export function secretRemedy(
  { secret, isOpen, acceptedSecrets }: Secrets,
  tls: ClientTlsOptions | undefined,
  variable?: string,
): string | undefined {
  const option = variable === undefined ? "'secret'" : `'secret' or ${variable}`;
  const give =
    `one of at least ${MIN_SECRET_CHARS} characters as ${option}, such as the output of 'openssl rand -base64 32'`;
  if (secret !== undefined) {
    if (!areShort([secret, ...acceptedSecrets])) return undefined;
    if (secret === "false") {
      return `Its 'secret' is the string "false", as from a variable that the program passes on: to have no secret, pass the boolean false. Otherwise give ${give}`;
    }
    return `Its secret is short enough to be guessed: give ${give}. To rotate it in a running cluster, first list the new one in 'acceptedSecrets'`;
  }
  if (isOpen || isMutual(tls)) return undefined;
  const open = variable === undefined ? "secret: false" : `secret: false or ${variable}=false`;
  return `It needs a secret: give all members ${give}, or mutual 'tls' with 'ca', 'cert' and 'key'. To let anyone who reaches the port join, set ${open}`;
}

/** Without a `ca`, any certificate of a public authority would be admitted. */
function isMutual(tls: ClientTlsOptions | undefined): boolean {
  if (tls === undefined || tls.rejectUnauthorized === false) return false;
  const { ca, cert } = currentCredentials(tls) ?? {};
  return ca !== undefined && cert !== undefined;
}
