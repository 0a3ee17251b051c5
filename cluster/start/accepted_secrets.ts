import { memberVariable, trimSecret } from "../../kit/environment.ts";
import { text } from "./option_checks.ts";

/** Each costs an HMAC per handshake. */
const MAX_ACCEPTED_SECRETS = 8;

/**
 * The secrets that are accepted beside the primary one. No message shows them.
 *
 * @throws {TypeError} When one is malformed, there are too many, or there is no primary secret.
 */
export function acceptedSecretsOf(
  { acceptedSecrets: given }: { readonly acceptedSecrets?: readonly string[] },
  primary: string | undefined,
): readonly string[] {
  const source = given === undefined ? "CK_ACCEPTED_SECRETS" : "'acceptedSecrets'";
  const error = (rule: string) => new TypeError(`Cannot create a member as ${source} ${rule}`);
  const secrets = given === undefined
    ? memberVariable("CK_ACCEPTED_SECRETS")?.match(/[^\r\n]+/g) ?? []
    : given;
  if (!Array.isArray(secrets) || secrets.length > MAX_ACCEPTED_SECRETS) {
    throw error(`must be a list of up to ${MAX_ACCEPTED_SECRETS} secrets`);
  }
  if (secrets.length > 0 && primary === undefined) {
    throw error("needs a primary secret: give it as 'secret' or CLUSTER_SECRET");
  }
  try {
    return Object.freeze(Array.from(secrets, (one) => text(source, trimSecret(one))!));
  } catch {
    throw error("must hold strings of 1 to 200 characters, without a line break");
  }
}
