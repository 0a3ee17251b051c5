// @ts-nocheck: test code
/**
 * HTTP/1.1 and HTTP/2 clients on plain sockets, which can leave or stall at any point. Deno's own
 * `node:http2` does not survive a GOAWAY.
 *
 * An exchange has the `text` of its body so far, and an `outcome`: "whole" or "broken".
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { connect as connectTls } from "node:tls";

const [DATA, HEADERS, RST_STREAM, SETTINGS, PING, GOAWAY, WINDOW_UPDATE] = [0, 1, 3, 4, 6, 7, 8];
const [END_STREAM, ACK, END_HEADERS] = [1, 1, 4];

const uint32 = (value) => String.fromCharCode(...[24, 16, 8, 0].map((by) => value >>> by & 255));
const literal = (index, text) => String.fromCharCode(index, text.length) + text;

export const PREFACE = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/** An HTTP/2 frame, as latin1. */
export function frame(type: number, flags: number, stream: number, payload = ""): string {
  return uint32(payload.length << 8 | type) + String.fromCharCode(flags) + uint32(stream) + payload;
}

function exchangeOf(methods) {
  const { promise: outcome, resolve: settle } = Promise.withResolvers();
  return { text: "", outcome, settle, ...methods };
}

/** Deno's TLS sockets read on while they are paused, so one connection passes through plain sockets. */
async function valveTo(port) {
  let near, far;
  const server = createServer((socket) => {
    server.close();
    [near, far] = [socket, connect(port, "127.0.0.1")];
    near.on("error", () => {}).on("close", () => far.destroy()).pipe(far);
    far.on("error", () => {}).on("close", () => near.destroySoon()).pipe(near);
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  return {
    port: server.address().port,
    pause: () => far.unpipe(near),
    resume: () => far.pipe(near),
  };
}

/** The connections of one test to one port. */
export class Clients {
  #sockets = [];
  #session;

  constructor(port: number, { isHttp2, isSecure }: Record<string, boolean>) {
    Object.assign(this, { port, isHttp2, isSecure });
  }

  /** A socket that takes and gives latin1. It resolves also if the connection is refused. */
  async connect(): Promise<object> {
    const valve = "Deno" in globalThis && this.isSecure && await valveTo(this.port);
    const socket = (this.isSecure ? connectTls : connect)({
      host: "127.0.0.1",
      port: valve ? valve.port : this.port,
      rejectUnauthorized: false,
      ALPNProtocols: [this.isHttp2 ? "h2" : "http/1.1"],
    }).on("error", () => {}).setEncoding("latin1");
    this.#sockets.push(socket);
    socket.flow = valve || socket;
    socket.closing = new Promise((resolve) => socket.on("close", resolve));
    socket.send = (text) => void (socket.writable && socket.write(Buffer.from(text, "latin1")));
    const connected = once(socket, this.isSecure ? "secureConnect" : "connect").catch(() => {});
    await Promise.race([connected, socket.closing]);
    return socket;
  }

  /** Over HTTP/2, all requests share a connection. A POST has two bytes, which `send()` sends one at a time. */
  async request(method: string, path: string): Promise<object> {
    if (!this.isHttp2) return http1(await this.connect(), method, path);
    return (await (this.#session ??= this.connect().then(http2)))(method, path);
  }

  [Symbol.dispose](): void {
    for (const socket of this.#sockets) socket.destroy();
  }
}

function http1(socket, method, path) {
  const exchange = exchangeOf({
    send: () => socket.send("x"),
    leave: () => socket.destroy(),
    stall: () => socket.flow.pause(),
    resume: () => socket.flow.resume(),
  });
  let head, rest = "", length;
  socket.on("data", (text) => {
    rest += text;
    if (head === undefined) {
      const at = rest.indexOf("\r\n\r\n");
      if (at < 0) return;
      [head, rest] = [rest.slice(0, at), rest.slice(at + 4)];
      length = /content-length: (\d+)/i.exec(head)?.[1];
    }
    if (length !== undefined) {
      [exchange.text, rest] = [exchange.text + rest, ""];
      return exchange.text.length === Number(length) && exchange.settle("whole");
    }
    for (let line; (line = /^(\w+)\r\n/.exec(rest)?.[0]) !== undefined;) {
      const size = parseInt(line, 16);
      if (size === 0) return exchange.settle("whole");
      if (rest.length < line.length + size + 2) return;
      exchange.text += rest.slice(line.length, line.length + size);
      rest = rest.slice(line.length + size + 2);
    }
  });
  socket.closing.then(() => exchange.settle("broken"));
  const more = method === "POST" ? "Content-Length: 2\r\n" : "";
  socket.send(`${method} ${path} HTTP/1.1\r\nHost: a\r\nConnection: keep-alive\r\n${more}\r\n`);
  return exchange;
}

/** Like Node's client, it answers GOAWAY with GOAWAY, and then hangs up after its last stream. */
function http2(socket) {
  const streams = new Map();
  let nextId = 1, rest = "", isClosing = false;
  const send = (...parts) => socket.send(frame(...parts));
  const settle = (id, outcome) => {
    streams.get(id)?.settle(outcome);
    if (streams.delete(id) && isClosing && streams.size === 0) socket.end();
  };
  const receive = (type, flags, id, payload) => {
    const exchange = streams.get(id);
    if ((type === SETTINGS || type === PING) && flags !== ACK) {
      send(type, ACK, 0, type === PING ? payload : "");
    } else if (type === GOAWAY && !isClosing) {
      isClosing = true;
      send(GOAWAY, 0, 0, "\0".repeat(8));
      if (streams.size === 0) socket.end();
    } else if (type === RST_STREAM) settle(id, "broken");
    else if (exchange !== undefined && (type === DATA || type === HEADERS)) {
      if (type === DATA) exchange.take(payload);
      if (flags & END_STREAM) settle(id, "whole");
    }
  };
  socket.on("data", (text) => {
    for (rest += text; rest.length >= 9;) {
      const header = Buffer.from(rest.slice(0, 9), "latin1");
      const end = 9 + header.readUIntBE(0, 3);
      if (rest.length < end) break;
      receive(header[3], header[4], header.readUInt32BE(5), rest.slice(9, end));
      rest = rest.slice(end);
    }
  });
  socket.closing.then(() => {
    isClosing = true;
    for (const id of streams.keys()) settle(id, "broken");
  });
  socket.send(PREFACE + frame(SETTINGS, 0, 0) + frame(WINDOW_UPDATE, 0, 0, uint32(2 ** 30)));
  return (method, path) => {
    const id = (nextId += 2) - 2;
    let sentBytes = 0, owedBytes = 0, isStalled = false;
    const grant = () => {
      if (isStalled || owedBytes < 16_384) return;
      send(WINDOW_UPDATE, 0, id, uint32(owedBytes));
      owedBytes = 0;
    };
    const exchange = exchangeOf({
      take: (text) => (exchange.text += text, owedBytes += text.length, grant()),
      send: () => streams.has(id) && send(DATA, ++sentBytes === 2 ? END_STREAM : 0, id, "x"),
      leave: () => (send(RST_STREAM, 0, id, uint32(8)), settle(id, "broken")),
      stall: () => isStalled = true,
      resume: () => (isStalled = false, grant()),
    });
    if (isClosing) return exchange.settle("broken"), exchange;
    streams.set(id, exchange);
    const block = `${literal(2, method)}\x86${literal(1, "a")}${literal(4, path)}`;
    send(HEADERS, END_HEADERS | (method === "GET" ? END_STREAM : 0), id, block);
    return exchange;
  };
}
