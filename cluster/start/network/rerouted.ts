import { inheritRouteGuard } from "../../../transport/secure/route_guard.ts";
import { type Transport, UnreachableError } from "../../../transport/transport.ts";

/** Gives the address to dial for an advertised one, or `undefined` if its member is known to have ended. */
export type Route = (addr: string) => Promise<string | undefined>;

/** A transport whose streams follow a route. Members send their packets over streams too. */
export function rerouted(base: Transport, route: Route): Transport {
  const close = () => base.close();
  return {
    ...inheritRouteGuard(base),
    get stats() {
      return base.stats;
    },
    serve: (handlers) => base.serve(handlers),
    send: (to, packet, options) => base.send(to, packet, options),
    async dial(to, options) {
      const addr = await route(to);
      if (addr === undefined) {
        const message = `Cannot connect to ${to} as a member with another address has its port`;
        throw new UnreachableError(to, message, { refused: true });
      }
      return await base.dial(addr, options).catch((error) => {
        // Concurrent dials may share one error.
        if (addr === to || !(error instanceof UnreachableError)) throw error;
        const { message, cause, refused, status } = error;
        throw new UnreachableError(to, message, { cause, refused, ...status && { status } });
      });
    },
    close,
    [Symbol.asyncDispose]: close,
  };
}
