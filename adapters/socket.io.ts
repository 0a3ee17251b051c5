/**
 * A Socket.IO adapter that connects the servers of all members through channels. It needs
 * `socket.io-adapter`, which `socket.io` installs.
 *
 * @module
 */
import { misuse } from "../kit/pure/options.ts";
import { optionsOf } from "../kit/pure/arguments.ts";
import type { AdapterHost } from "./_host.ts";
import { checkDuration } from "./_options.ts";
import { ChannelAdapter } from "./socket.io/channel_adapter.ts";
import { Host } from "./socket.io/host.ts";

export type { AdapterHost };

/** Options of {@link createAdapter}. */
export interface SocketIoAdapterOptions {
  /** The prefix of its channels. Servers with different keys are independent. @default {"socket.io"} */
  readonly key?: string;
  /** How long `fetchSockets()` and `serverSideEmit()` wait for the other servers, in ms. @default {5_000} */
  readonly timeoutMs?: number;
}

/**
 * Creates the `adapter` option of a Socket.IO server, also before the member starts. Broadcasts,
 * rooms, acknowledgements, `fetchSockets()` and `serverSideEmit()` then span all members. Connection
 * state recovery is not supported. A packet that cannot be sent to other members is logged.
 *
 * @param cluster A member, a client, a promise or a function: see {@link AdapterHost}.
 * A function is called when the server is created, since that subscribes to the others.
 * @throws {TypeError | RangeError} When an argument is invalid.
 *
 * @example Usage
 * ```ts
 * import { Cluster } from "@ck/cluster";
 * import { createAdapter } from "@ck/cluster/adapters/socket.io";
 * import { Server } from "socket.io";
 *
 * await using cluster = await Cluster.join({ listen: "127.0.0.1:0" });
 * const io = new Server({ adapter: createAdapter(cluster) });
 * io.to("lobby").emit("news", "Hello"); // to the room's sockets on every member
 * ```
 */
export function createAdapter(
  cluster: AdapterHost,
  options: SocketIoAdapterOptions = {},
  // deno-lint-ignore no-explicit-any -- Socket.IO's `Adapter`, which is not this package's to export.
): (namespace: { readonly name: string }) => any {
  const action = "create a Socket.IO adapter";
  const { key, timeoutMs } = optionsOf(action, options, { key: "socket.io", timeoutMs: 5_000 });
  if (typeof key !== "string") throw new TypeError(misuse(action, "'key' must be a string", key));
  checkDuration(action, "timeoutMs", timeoutMs);
  const host = new Host(cluster, action, key);
  // Socket.IO calls it with `new`.
  return function (namespace) {
    return new ChannelAdapter(namespace, host, timeoutMs);
  };
}
