import { abortable } from "@std/async";
import type { Conn, DialOptions, Transport } from "../transport.ts";

/** Dials, and rejects at the abort even if a user's transport ignores the signal. A late connection is reset. */
export function dialAbortable(
  transport: Pick<Transport, "dial">,
  to: string,
  options: DialOptions & { readonly signal: AbortSignal },
): Promise<Conn> {
  const { signal } = options;
  const dialled = Promise.resolve(transport.dial(to, options));
  dialled.then((late) => signal.aborted && late.abort(signal.reason)).catch(() => {});
  return abortable(dialled, signal);
}
