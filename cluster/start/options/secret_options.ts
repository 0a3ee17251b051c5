import { memberVariable, secretVariable } from "../../../kit/environment.ts";
import { checkAcceptedSecrets, checkEncryption, checkSecret } from "../../../kit/secrets.ts";
import type { ResolvedOptions } from "../../member/resolved_options.ts";

type SecretOptions = Pick<ResolvedOptions, "secret" | "isOpen" | "acceptedSecrets" | "encryption">;

const ACTION = "create a member";

/** Completes the options from the environment. @throws {TypeError} When one is malformed. */
export function secretOptionsOf(
  options: { readonly [Name in keyof SecretOptions]?: unknown },
): SecretOptions {
  const {
    secret: given = secretVariable(),
    acceptedSecrets = memberVariable("CK_ACCEPTED_SECRETS")?.match(/[^\r\n]+/g) ?? [],
    encryption = memberVariable("CK_ENCRYPTION"),
  } = options;
  const secret = checkSecret(ACTION, given);
  return {
    secret,
    isOpen: given === false,
    acceptedSecrets: checkAcceptedSecrets(ACTION, acceptedSecrets, secret, {
      ...(options.acceptedSecrets === undefined && { source: "CK_ACCEPTED_SECRETS" }),
      primarySource: "'secret' or CK_SECRET",
    }),
    encryption: checkEncryption(ACTION, secret, encryption),
  };
}
