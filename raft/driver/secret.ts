import { warnIfShort } from "../../kit/secrets.ts";
import { secured } from "../../transport/rpc/secret.ts";
import { routeGuardOf } from "../../transport/secure/route_guard.ts";
import type { Secrets } from "../../transport/secure/secret_options.ts";
import type { Transport } from "../../transport/transport.ts";
import type { Announcer } from "./announcer.ts";

/** Returns the node's transport with its secret applied, and warns about a short or missing one. */
export function withSecret(
  options: Secrets & { readonly transport: Transport; readonly address: string },
  announcer: Pick<Announcer, "security" | "refusals">,
): Transport {
  const { transport, address, secret, acceptedSecrets } = options;
  const warn = (message: string) => announcer.security(message);
  if (secret === undefined) {
    routeGuardOf(transport)?.warnIfOpen("raft", address, warn);
    return transport;
  }
  warnIfShort(secret, warn);
  return secured(transport, {
    secret,
    acceptedSecrets,
    protocol: "raft",
    encryption: "required",
    refused(from, message) {
      announcer.refusals.add("secret");
      announcer.security(message, { from });
    },
  });
}
