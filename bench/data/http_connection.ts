import { connect } from "node:net";

/** Sends one request at a time. It is cheaper than `fetch`, which would take the processors from the servers. */
export function httpConnection(
  port: number,
): (target: string, status: number, body?: string) => Promise<void> {
  let call: PromiseWithResolvers<void> | undefined;
  let expected = "";
  const socket = connect(port, "127.0.0.1").setNoDelay(true);
  socket.on("error", (error) => call?.reject(error));
  socket.on("data", (chunk) => {
    const text = chunk.toString("latin1");
    if (text.startsWith(expected)) call?.resolve();
    else if (text.startsWith("HTTP/")) call?.reject(new Error(text));
  });
  return (target, status, body) => {
    expected = `HTTP/1.1 ${status}`;
    const length = body === undefined ? "" : `content-length: ${body.length}\r\n`;
    socket.write(`${target} HTTP/1.1\r\nhost: 127.0.0.1\r\n${length}\r\n${body ?? ""}`);
    return (call = Promise.withResolvers()).promise;
  };
}
