import { connect, type Socket } from "node:net";
import { splitHostPort } from "../../../kit/pure/ip.ts";
import { isRefused } from "../../../transport/http2/connect_failure.ts";

const PROBE_INTERVAL_MS = 100;

/**
 * Calls `onClosed` once the server at an address stops listening. No runtime tells a route that its
 * server's graceful shutdown has begun, and that shutdown waits for the route's streams.
 *
 * @returns A function that ends the watch.
 */
export function watchServer(addr: string, onClosed: () => void): () => void {
  const { host, port } = splitHostPort(addr)!;
  let socket: Socket | undefined;
  const stop = () => {
    clearInterval(timer);
    socket?.destroy();
  };
  const closed = () => (stop(), onClosed());
  const timer = setInterval(() => {
    if (socket?.connecting) return;
    socket?.destroy();
    const probe = socket = connect({ host, port: port! });
    probe.on("error", (error) => isRefused(error) && closed());
    // A port forwarder, such as Docker's, accepts the socket and then closes it.
    probe.on("end", () => probe.destroyed || closed()).resume();
  }, PROBE_INTERVAL_MS);
  return stop;
}
