import { guardedTransport } from "../../transport/conn/guarded.ts";
import { secured } from "../../transport/rpc/secret.ts";
import { routeGuardOf } from "../../transport/secure/route_guard.ts";
import type { Secrets } from "../../transport/secure/secret_options.ts";
import type { Transport } from "../../transport/transport.ts";
import type { Announcer } from "./announcer.ts";

/** Returns the node's transport with its secret applied, and its routes closed to callers that it cannot authenticate. */
export function withSecret(
  options: Secrets & { readonly transport: Transport },
  announcer: Pick<Announcer, "security" | "refusals" | "transportFailed">,
): Transport {
  const { secret, acceptedSecrets } = options;
  routeGuardOf(options.transport)?.protect(
    "raft",
    options,
    (message) => announcer.security(message),
  );
  const transport = guardedTransport(
    options.transport,
    (method, error) => announcer.transportFailed(method, error),
  );
  if (secret === undefined) return transport;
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
