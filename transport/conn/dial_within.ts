import { handshakeTimeout } from "../../kit/scheduling/system_timeouts.ts";
import { type Conn, type Transport, UnreachableError } from "../transport.ts";

/** Limits only the dialling. `DialOptions.timeoutMs` would end the open stream too. */
export async function dialWithin(
  transport: Pick<Transport, "dial">,
  to: string,
  timeoutMs: number,
): Promise<Conn> {
  const abort = new AbortController();
  const cancelTimer = handshakeTimeout(
    timeoutMs,
    () => abort.abort(new UnreachableError(to, `${to} did not respond within ${timeoutMs} ms`)),
  );
  try {
    return await transport.dial(to, { signal: abort.signal, longLived: true });
  } finally {
    cancelTimer();
  }
}
