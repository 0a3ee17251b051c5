import { NoAddressError } from "../../../advertise/no_address_error.ts";
import { reachableAt } from "../../coordination/environment.ts";

/** Options of {@link memberAddress}. */
export interface MemberAddressOptions {
  /** `host:port`, or `:port` if the host is to be detected. */
  readonly advertiseAddr: string;
  /** Seeds and coordination servers. */
  readonly peers: readonly string[];
  /** Gets a warning if the member falls back to loopback. Without it, the member does not. */
  readonly onFallback?: ((warning: string) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}

/**
 * The address that a member advertises. A member without peers takes the loopback address on a
 * machine that has no other.
 *
 * @throws {NoAddressError} When the host cannot be detected. Its message ends with the remedy.
 */
export async function memberAddress(
  { advertiseAddr, peers, onFallback, signal }: MemberAddressOptions,
): Promise<string> {
  try {
    return await reachableAt(advertiseAddr, peers, signal);
  } catch (error) {
    if (!(error instanceof NoAddressError)) throw error;
    // A machine whose interfaces cannot be listed may well have a network.
    const isOffline = error.cause instanceof NoAddressError;
    if (isOffline && peers.length === 0 && onFallback !== undefined) {
      onFallback(
        "this machine has no network address, so the member uses 127.0.0.1 and other machines cannot join it",
      );
      return `127.0.0.1${advertiseAddr}`;
    }
    const remedy = isOffline
      ? "Connect this machine to the network of the other members"
      : "Run Deno with --allow-sys=networkInterfaces";
    const message = `${error.message}\n${remedy}, or give a host in 'advertiseAddr'`;
    const stack = error.stack?.replace(error.message, () => message);
    throw Object.assign(error, { message, stack });
  }
}
