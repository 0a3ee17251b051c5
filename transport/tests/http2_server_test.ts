// @ts-nocheck: test code
import { createServer } from "node:http2";
import type { AddressInfo } from "node:net";
import { describe, it } from "node:test";
import { createAdaptorServer } from "@hono/node-server";
import { assert, assertEquals } from "@std/assert";
import { deadline } from "@std/async";
import { Hono } from "hono";
import { needs } from "../../tests/_needs.ts";
import {
  CKIT,
  http1,
  isDeno,
  listenOnNode,
  MESSAGE,
  RawClient,
  readResponse,
  STREAM,
  until,
} from "./_harness.ts";
import { http2, type Http2Options, type Http2Transport } from "../http2.ts";
import { listen, type Listener } from "../server/listen.ts";
import type { Conn } from "../transport.ts";

interface Served {
  readonly transport: Http2Transport;
  readonly listener: Listener;
  readonly client: RawClient;
  readonly packets: Uint8Array[];
  readonly conns: Conn[];
}

type Listen = typeof listen;

async function serving(
  listenOn: Listen,
  check: (served: Served) => Promise<void>,
  options: Http2Options = {},
): Promise<void> {
  const transport = http2(options);
  const packets: Uint8Array[] = [];
  const conns: Conn[] = [];
  transport.serve({
    packet: (bytes) => packets.push(bytes),
    connection: (conn) => conns.push(conn),
  });
  const app = new Hono();
  app.get("/hello", (c) => c.text("hi"));
  app.route("/", transport.routes());
  const listener = await listenOn({ fetch: app.fetch as Parameters<Listen>[0]["fetch"] });
  const client = new RawClient(listener.addr);
  try {
    await check({ transport, listener, client, packets, conns });
  } finally {
    client.close();
    await transport.close();
    await listener.close();
  }
}

const FRAME = [0xcc, 0, 2, 7, 8];

/** The user's own `@hono/node-server`, without {@link listen}. */
async function adaptor(options: Parameters<Listen>[0]): Promise<Listener> {
  const server = createAdaptorServer({
    fetch: options.fetch as never,
    createServer,
    overrideGlobalObjects: false,
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", () => resolve()));
  const { port } = server.address() as AddressInfo;
  const close = () => new Promise<void>((resolve) => server.close(() => resolve()));
  return { addr: `127.0.0.1:${port}`, port, close, [Symbol.asyncDispose]: close };
}

const servers: Record<string, Listen> = {
  "the runtime's server": listen,
  // Deno's node:http2 crashes when a client sends GOAWAY.
  ...(!isDeno && { "node:http2": listenOnNode, "@hono/node-server": adaptor }),
};

for (const [name, listenOn] of Object.entries(servers)) {
  describe(`http2 endpoints on ${name}`, needs("net"), () => {
    it("accepts a CD frame with a short payload", () =>
      serving(listenOn, async ({ client, packets }) => {
        const { status } = await client.exchange(MESSAGE, [[0xcd, 0, 0, 0, 1, 0xff]]);
        assertEquals(status, 200);
        assertEquals(packets, [Uint8Array.of(0xff)]);
      }));

    it("responds 200 to an empty body and delivers no packet", () =>
      serving(listenOn, async ({ client, packets }) => {
        const { status, body } = await client.exchange(MESSAGE);
        assertEquals([status, body.length, packets.length], [200, 0, 0]);
      }));

    it("delivers two frames as two packets in order", () =>
      serving(listenOn, async ({ client, packets }) => {
        const { status } = await client.exchange(MESSAGE, [[...FRAME, 0xcc, 0, 1, 9]]);
        assertEquals(status, 200);
        assertEquals(packets, [Uint8Array.of(7, 8), Uint8Array.of(9)]);
      }));

    it("delivers a valid frame before a malformed one, and responds 400", () =>
      serving(listenOn, async ({ client, packets, transport }) => {
        const { status } = await client.exchange(MESSAGE, [[...FRAME, 0xaa, 0, 0]]);
        assertEquals(status, 400);
        assertEquals(packets, [Uint8Array.of(7, 8)]);
        assertEquals(transport.stats.requestsRefused, 1);
      }));

    it("responds 400 to truncated frames", () =>
      serving(listenOn, async ({ client, packets }) => {
        for (const body of [[0xcc], [0xcc, 0], [0xcc, 0, 5, 1, 2]]) {
          assertEquals((await client.exchange(MESSAGE, [body])).status, 400);
        }
        assertEquals(packets, []);
      }));

    it("a header without payload is dropped", () =>
      serving(listenOn, async ({ client, packets }) => {
        assertEquals((await client.exchange(MESSAGE, [[0xcc, 0, 5]])).status, 200);
        assertEquals(packets, []);
      }));

    it("responds 400 to a wrong content type on both endpoints", () =>
      serving(listenOn, async ({ client, packets, conns, transport }) => {
        const types = ["Application/x.ckit", "application/x.ckit; charset=utf-8", "text/plain"];
        for (const path of [MESSAGE, STREAM]) {
          for (const type of types) {
            const { status } = await client.exchange(path, [FRAME], { "content-type": type });
            assertEquals(status, 400);
          }
          assertEquals((await client.exchange(path, [FRAME], { accept: "*/*" })).status, 400);
        }
        assertEquals([packets.length, conns.length], [0, 0]);
        assertEquals(transport.stats.requestsRefused, 8);
      }));

    if (listenOn !== adaptor) {
      it("responds 505 to HTTP/1.1, which still works on the user's routes", () =>
        serving(listenOn, async ({ listener, packets }) => {
          const { addr } = listener;
          for (const path of [MESSAGE, STREAM]) {
            for (const type of [CKIT, "text/plain"]) {
              const line = await http1(
                addr,
                `POST ${path} HTTP/1.1\r\nHost: ${addr}\r\nContent-Type: ${type}\r\nContent-Length: 0\r\n\r\n`,
              );
              assertEquals(line.split(" ")[1], "505");
            }
          }
          const line = await http1(addr, `GET /hello HTTP/1.1\r\nHost: ${addr}\r\n\r\n`);
          assertEquals(line, "HTTP/1.1 200 OK");
          const response = await fetch(`http://${addr}/hello`);
          assertEquals(await response.text(), "hi");
          assertEquals(packets, []);
        }));
    }

    it("the user's own routes work over HTTP/2 on the same port", () =>
      serving(listenOn, async ({ client }) => {
        const stream = client.session.request({ ":path": "/hello" });
        const { status, body } = await readResponse(stream);
        assertEquals([status, new TextDecoder().decode(body)], [200, "hi"]);
      }));

    it("accepts any method", () =>
      serving(listenOn, async ({ client }) => {
        for (const method of ["GET", "PUT"]) {
          const stream = client.session.request(
            { ":method": method, ":path": MESSAGE, "content-type": CKIT },
            { endStream: true },
          );
          assertEquals((await readResponse(stream)).status, 200);
        }
      }));

    it("responds 404 to other paths below the base path", () =>
      serving(listenOn, async ({ client }) => {
        assertEquals((await client.exchange("/api/v1/ckit/transport/foo", [])).status, 404);
      }));

    it("responds 503 before serve() and after close()", async () => {
      await serving(listenOn, async ({ client, transport }) => {
        await transport.close();
        for (const path of [MESSAGE, STREAM]) {
          assertEquals((await client.exchange(path, [FRAME])).status, 503);
          assertEquals(
            (await client.exchange(path, [], { "content-type": "text/plain" })).status,
            503,
          );
        }
      });
    });

    it("the status of a stream arrives before any byte of the request", () =>
      serving(listenOn, async ({ client, conns }) => {
        const stream = client.open(STREAM);
        let status: number | undefined;
        stream.on("response", (headers) => status = headers[":status"]);
        const pendingResponse = readResponse(stream);
        // It waits for no timer either: later requests on the session do not overtake it.
        await until(() => conns.length === 1);
        for (let i = 0; i < 3; i++) await client.exchange(MESSAGE, [FRAME]);
        assertEquals(status, 200);
        conns[0]!.setReadDeadline(20);
        assertEquals(
          await conns[0]!.read().catch((error: Error) => error.name),
          "TimeoutError",
        );
        await conns[0]!.close();
        // Deno.serve ends the response but leaves the request open.
        stream.on("end", () => stream.close(8));
        const { body } = await deadline(pendingResponse, 5_000);
        // Bun.serve needs one empty frame to send the status at all.
        assert(body.length === 0 || (body.length === 3 && body[1] === 0 && body[2] === 0));
      }));

    it("reassembles one-byte DATA frames", () =>
      serving(listenOn, async ({ client, packets }) => {
        const bytes = [...FRAME, 0xcd, 0, 0, 0, 3, 1, 2, 3];
        const { status } = await client.exchange(MESSAGE, bytes.map((byte) => [byte]));
        assertEquals(status, 200);
        assertEquals(packets, [Uint8Array.of(7, 8), Uint8Array.of(1, 2, 3)]);
      }));

    it("rejects an oversized frame with 400, or by ending its stream", () =>
      serving(listenOn, async ({ client, packets, conns }) => {
        const huge = [0xcd, 0xff, 0xff, 0xff, 0xff, 1, 2, 3];
        assertEquals((await client.exchange(MESSAGE, [huge])).status, 400);
        assertEquals(packets, []);
        const stream = client.open(STREAM);
        const pendingResponse = readResponse(stream);
        stream.write(Uint8Array.from(huge));
        await until(() => conns.length === 1);
        assertEquals(
          await conns[0]!.read().catch((error: Error) => error.name),
          "ConnResetError",
        );
        stream.on("end", () => stream.close(8));
        await deadline(pendingResponse, 5_000);
      }, { maxPacketBytes: 1_000, maxFrameBytes: 1_000 }));

    it("responds 400 to an oversized body", () =>
      serving(listenOn, async ({ client, packets }) => {
        const frames = Array.from({ length: 4 }, () => [0xcc, 0, 30, ...new Array(30).fill(1)]);
        assertEquals((await client.exchange(MESSAGE, frames)).status, 400);
        assert(packets.length <= 3);
      }, { maxBodyBytes: 100 }));

    it("responds 503 beyond maxReceivingBytes", () =>
      serving(listenOn, async ({ client, packets }) => {
        const first = client.open(MESSAGE);
        const pendingResponse = readResponse(first);
        first.write(Uint8Array.from([...FRAME, 0xcc, 0, 200, ...new Array(80).fill(1)]));
        await until(() => packets.length === 1);
        const frame = [0xcc, 0, 20, ...new Array(20).fill(1)];
        assertEquals((await client.exchange(MESSAGE, [frame])).status, 503);
        first.end();
        assertEquals((await pendingResponse).status, 400); // Truncated, which frees its byte budget.
        assertEquals((await client.exchange(MESSAGE, [frame])).status, 200);
      }, { maxReceivingBytes: 100 }));

    it("responds 503 beyond maxConnections until a connection closes", () => {
      let refusals = 0;
      return serving(listenOn, async ({ client, conns, transport }) => {
        const first = client.open(STREAM);
        const pendingResponse = readResponse(first);
        await until(() => conns.length === 1);
        assertEquals((await client.exchange(STREAM, [])).status, 503);
        first.end();
        await conns[0]!.close();
        await pendingResponse;
        await until(() => transport.stats.openConnections === 0);
        const second = client.open(STREAM);
        await until(() => conns.length === 2);
        second.close(8);
        assertEquals(refusals, 1);
      }, { maxConnections: 1, onConnectionLimit: () => refusals++ });
    });

    it("treats CANCEL after the response as a clean end", () =>
      serving(listenOn, async ({ client, conns, transport }) => {
        const stream = client.open(STREAM);
        stream.write(Uint8Array.from(FRAME));
        await until(() => conns.length === 1);
        assertEquals(await conns[0]!.read(), Uint8Array.of(7, 8));
        const got = Promise.withResolvers<void>();
        let bytes = 0;
        stream.on("data", (chunk: Uint8Array) => (bytes += chunk.length) >= 5 && got.resolve());
        await conns[0]!.write(Uint8Array.of(1, 2));
        await conns[0]!.close();
        await deadline(got.promise, 5_000);
        stream.close(8);
        await until(() => transport.stats.openConnections === 0);
      }));

    it("a CANCEL in the middle fails the acceptor's read", () =>
      serving(listenOn, async ({ client, conns }) => {
        const stream = client.open(STREAM);
        stream.write(Uint8Array.of(0xcc, 0, 200, 1, 2, 3));
        await until(() => conns.length === 1);
        const reading = conns[0]!.read().catch((error: Error) => error.name);
        stream.close(8);
        assertEquals(await deadline(reading, 5_000), "ConnResetError");
      }));

    it("rejects an unfinished packet request when the client disconnects", () =>
      serving(listenOn, async ({ client, packets, transport }) => {
        const stream = client.open(MESSAGE);
        const pendingResponse = readResponse(stream);
        stream.write(Uint8Array.from([...FRAME, 0xcc]));
        await until(() => packets.length === 1);
        stream.close(8);
        await pendingResponse;
        await until(() => transport.stats.requestsRefused === 1);
        assertEquals((await client.exchange(MESSAGE, [FRAME])).status, 200);
      }));
  });
}

describe("http2 endpoints on @hono/node-server with default options", needs("net"), () => {
  // Deno's node:http2 crashes when a client sends GOAWAY.
  it("marks the response as already sent", { skip: isDeno }, async () => {
    const { Request, Response } = globalThis;
    const { error } = console;
    const complaints: unknown[] = [];
    console.error = (complaint: unknown) => complaints.push(complaint);
    const transport = http2();
    const closed = Promise.withResolvers<void>();
    transport.serve({
      packet: () => {},
      connection: (conn) => conn.close().then(closed.resolve),
    });
    // Replaces the global Request and Response classes.
    const server = createAdaptorServer({ fetch: transport.fetch, createServer });
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", () => resolve()));
    const client = new RawClient(`127.0.0.1:${(server.address() as AddressInfo).port}`);
    try {
      assert(globalThis.Response !== Response);
      assertEquals((await client.exchange(MESSAGE, [FRAME])).status, 200);
      assertEquals((await client.exchange(STREAM, [FRAME])).status, 200);
      await closed.promise;
      assertEquals((await client.exchange(MESSAGE, [FRAME])).status, 200);
      assertEquals(complaints, []);
    } finally {
      Object.defineProperty(globalThis, "Request", { value: Request });
      Object.defineProperty(globalThis, "Response", { value: Response });
      console.error = error;
      client.close();
      await transport.close();
      await new Promise<void>((resolve) => server.close(() => resolve()));
    }
  });
});

describe("listen", needs("net"), () => {
  it("listens on IPv6 and closes when its signal aborts", async () => {
    const abort = new AbortController();
    const listener = await listen({
      fetch: () => new Response("six"),
      hostname: "::1",
      signal: abort.signal,
    });
    assertEquals(listener.addr, `[::1]:${listener.port}`);
    assertEquals(await (await fetch(`http://${listener.addr}/`)).text(), "six");
    const transport = http2();
    transport.send(listener.addr, Uint8Array.of(1));
    await until(() => transport.stats.packetsSent === 1);
    await transport.close();
    abort.abort();
    await listener.close();
    assertEquals(await fetch(`http://${listener.addr}/`).catch(() => "refused"), "refused");
  });

  it("close() completes while clients hold sessions and streams", async () => {
    const transport = http2();
    const conns: Conn[] = [];
    transport.serve({ packet: () => {}, connection: (conn) => conns.push(conn) });
    const listener = await listen({ fetch: transport.fetch });
    const client = new RawClient(listener.addr);
    client.open(STREAM);
    client.open(MESSAGE).write(Uint8Array.of(0xcc));
    await until(() => conns.length === 1);
    await transport.close();
    await deadline(listener.close(), 5_000);
    client.close();
  });
});
