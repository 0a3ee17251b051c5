import type { Transport } from "../transport.ts";
import { inheritRouteGuard } from "../secure/route_guard.ts";

/** A transport that dials every stream with the hint `longLived`. */
export function withLongLivedStreams(base: Transport): Transport {
  return {
    ...inheritRouteGuard(base),
    get stats() {
      return base.stats;
    },
    serve: (handlers) => base.serve(handlers),
    send: (to, packet, options) => base.send(to, packet, options),
    dial: (to, options) => base.dial(to, { ...options, longLived: true }),
    close: () => base.close(),
    [Symbol.asyncDispose]: () => base.close(),
  };
}
