/** The handshake and the records against the Go program in `noise/`. */
import { assert, assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { secured } from "../../transport/rpc/secret.ts";
import type { Conn, Transport } from "../../transport/transport.ts";
import { goTool } from "../interop/kinds.ts";
import { Program } from "../support/program.ts";

/** The bytes of a socket as they are. Every real transport would frame them. */
function unframed(socket: Socket): Conn {
  const chunks = socket[Symbol.asyncIterator]();
  const conn: Partial<Conn> = {
    read: async () => (await chunks.next()).value,
    write: (bytes) => Promise.resolve(void socket.write(bytes)),
    setReadDeadline() {},
    close: () => Promise.resolve(void socket.end()),
    abort: () => void socket.destroy(),
  };
  return conn as Conn;
}

/** `role` is that of the Go program. */
export async function checkIndependentPeer(role: string, cipher: string): Promise<string> {
  const secret = crypto.randomUUID();
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const addr = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  await using peer = new Program([
    await goTool(),
    "run",
    ".",
    addr,
    secret,
    role,
    cipher === "AESGCM" ? "0" : "3",
  ], { cwd: new URL("./noise", import.meta.url), detached: true, timeoutMs: 300_000 });
  const [socket] = await Promise.race([once(server, "connection"), peer.ended.then(() => [])]);
  server.close();
  assert(socket, peer.err);
  const raw = unframed(socket);
  const base: Partial<Transport> = {
    dial: () => Promise.resolve(raw),
    serve: (handlers) => handlers.connection(raw),
  };
  const accepted = Promise.withResolvers<Conn>();
  const transport = secured(base as Transport, {
    secret,
    encryption: "required",
    refused: (_, why) => accepted.reject(new Error(why)),
  });
  if (role === "dialler") transport.serve({ packet() {}, connection: accepted.resolve });
  const conn = await (role === "dialler" ? accepted.promise : transport.dial(addr));
  // More than 256 records, so that the counter's byte order matters in more than one byte.
  const lengths = [...Array.from({ length: 300 }, (_, i) => i + 1), 200_000];
  for (const length of lengths) {
    const sent = Buffer.alloc(length, secret);
    let echoed = Buffer.alloc(0);
    await conn.write(sent);
    while (echoed.length < length) echoed = Buffer.concat([echoed, (await conn.read())!]);
    assert(echoed.equals(sent));
  }
  await conn.close();
  const { code, out } = await peer.ended;
  assertEquals([code, out], [0, cipher], peer.err);
  return `${lengths.length} writes`;
}
