/**
 * The HTTP/2 client for cleartext. A node keeps a session to every peer, since a handshake costs
 * more bytes than an idle node's packet. The runtimes' clients take up to 160 kB for each.
 *
 * @module
 */
import { handshakeTimeout } from "../../kit/scheduling/system_timeouts.ts";
import { type LightSocket, nativeSocket } from "../conn/light_socket.ts";
import type { Client, Link } from "../http2/client.ts";
import { connectFailure, timeoutError } from "../http2/connect_failure.ts";
import type { ResolvedHttp2Options } from "../http2/options.ts";
import { UnreachableError } from "../transport.ts";
import { H2cLink } from "./link.ts";
import { loadModule } from "../../kit/load_module.ts";

/** Connects with prior knowledge of HTTP/2 (RFC 9113 §3.3). */
export class H2cClient implements Client {
  readonly #options: ResolvedHttp2Options;
  readonly #connecting = new Set<LightSocket>();
  #isClosed = false;

  constructor(options: ResolvedHttp2Options) {
    this.#options = options;
  }

  async connect(address: string): Promise<Link> {
    const { connectTimeoutMs, keepAlive } = this.#options;
    const socket: LightSocket = nativeSocket(address) ??
      (await loadModule("transport/conn/connector", () => import("../conn/connector.ts")))
        .connectTcp(address);
    const { promise, resolve, reject } = Promise.withResolvers<Link>();
    const cancelTimer = handshakeTimeout(connectTimeoutMs, () => {
      reject(timeoutError(address, connectTimeoutMs));
      socket.destroy();
    });
    const onClose = () => reject(new UnreachableError(address, "The transport is closed"));
    const onError = (cause: unknown) => {
      cancelTimer();
      socket.off("close", onClose);
      connectFailure(address, cause).then(reject, reject);
    };
    socket.on("error", onError).on("close", onClose).once("connect", () => {
      socket.setNoDelay(true);
      socket.off("error", onError).off("close", onClose);
      resolve(new H2cLink(socket, address, keepAlive));
    });
    this.#connecting.add(socket);
    const untrack = keepAlive?.add(socket);
    if (this.#isClosed) socket.destroy();
    try {
      return await promise;
    } finally {
      cancelTimer();
      untrack?.();
      this.#connecting.delete(socket);
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const socket of this.#connecting) socket.destroy();
  }
}
