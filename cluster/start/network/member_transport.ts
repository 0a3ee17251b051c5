import type { Clock } from "../../../kit/clock.ts";
import { LogThrottle } from "../../../kit/logger.ts";
import { secured, type SecuredTransport } from "../../../transport/rpc/secret.ts";
import type { Transport } from "../../../transport/transport.ts";
import type { ResolvedOptions } from "../../member/resolved_options.ts";

const REFUSAL_LOG_INTERVAL_MS = 10_000;

/** Secures a transport with the member's secrets, and logs refusals at a bounded rate. */
export function memberTransport(
  base: Transport,
  { secret, acceptedSecrets, encryption, logger }: ResolvedOptions,
  clock: Clock,
  onOldHandshake: (from: string) => void = () => {},
): SecuredTransport {
  const throttle = new LogThrottle(REFUSAL_LOG_INTERVAL_MS);
  return secured(base, {
    secret,
    acceptedSecrets,
    encryption,
    onOldHandshake,
    refused(from, message) {
      const held = throttle.pass(message, clock.now());
      if (held !== undefined) logger.warn(message, { from, held });
    },
  });
}
