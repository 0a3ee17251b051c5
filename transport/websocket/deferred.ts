/**
 * Defers the upgrades of `listen()` on Deno and Bun until the handler responds, so that middleware
 * can add headers or refuse. Bun sends the 101 at once, and Deno stops serving if it gets any other
 * response after an upgrade.
 *
 * @module
 */
import { processWide } from "../../kit/process_wide.ts";
import type { SocketListener } from "./env.ts";

interface Deferral {
  listener?: SocketListener;
  hasResponded?: true;
}

const deferred = processWide("deferred-upgrades", () => new WeakMap<Request, Deferral>());

/**
 * Runs a handler, and upgrades the request if it has accepted a socket and its response is a success.
 *
 * @param upgrade Returns the response to send, or `undefined` if it could not upgrade.
 */
export async function respondDeferring(
  request: Request,
  handle: () => Response | Promise<Response>,
  upgrade: (listener: SocketListener, response: Response) => Response | undefined,
): Promise<Response> {
  const deferral: Deferral = {};
  deferred.set(request, deferral);
  const response = await handle();
  deferral.hasResponded = true;
  const { listener } = deferral;
  const upgraded = listener && response.ok ? upgrade(listener, response) : undefined;
  if (upgraded === undefined) listener?.closed(1006, "");
  return upgraded ?? response;
}

/** Accepts a socket if its upgrade is deferred, and returns the handler's response for that. */
export function acceptDeferred(request: Request, listener: SocketListener): Response | undefined {
  const deferral = deferred.get(request);
  if (deferral === undefined) return undefined;
  // A timeout may have responded in the handler's place.
  if (deferral.hasResponded) listener.closed(1006, "");
  else deferral.listener = listener;
  return new Response(null);
}
