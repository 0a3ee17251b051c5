import { connect } from "node:net";
import { startRemote } from "../../tests/support/remote.ts";
import { freePorts } from "../../tests/_free_ports.ts";
import { type Bench, type Rows, together, WARM_MS } from "./harness.ts";
import type { functions } from "./http_server.ts";
import { flatOut } from "./load.ts";

const CONNECTIONS = 50;

/** A plain route over HTTP/1.1, called by this process. */
export async function plainRoute({ command, ms }: Bench): Promise<Rows> {
  const rows: Rows = {};
  for (const [name, row] of [["listen", "`listen()`"], ["serve", "@hono/node-server"]] as const) {
    const [port] = await freePorts(1);
    const program = new URL("./http_server.ts", import.meta.url);
    const server = startRemote<typeof functions>(command, program);
    try {
      await server.call(name, port!);
      const calls = Array.from({ length: CONNECTIONS }, () => httpConnection(port!));
      const run = (ms: number) =>
        flatOut(CONNECTIONS, ms, (key, _, caller) => calls[caller]!(`GET /${key}`, 200));
      await run(WARM_MS);
      rows[row] = await together([run(ms)]);
    } finally {
      await server.end();
    }
  }
  return rows;
}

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
