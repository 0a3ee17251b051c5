import { addressTexts } from "../../../kit/addresses.ts";
import { aliasedVariable, secretVariable } from "../../../kit/environment.ts";
import type { ClientOptions } from "../options.ts";

/** Completes options that name no cluster with the variables that configure a member. @throws {TypeError} Without seeds. */
export function withVariables(options: ClientOptions): ClientOptions {
  const seeds = aliasedVariable("SEEDS");
  if (!seeds) {
    const remedy = seeds === null ? "allow Deno to read CK_SEEDS with --allow-env" : "set CK_SEEDS";
    throw new TypeError(
      `Cannot create a client as 'endpoints' or 'etcd' must be given: give one, or ${remedy}`,
    );
  }
  const { secret = secretVariable() } = options;
  return { ...options, endpoints: addressTexts([seeds]) as readonly string[], secret };
}
