/**
 * A tiny DNS server on loopback for tests: answers A, AAAA and SRV from a table, or fails on demand (RFC 1035 section 4).
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { createSocket } from "node:dgram";
import type { Socket } from "node:dgram";
import { createServer, type Server } from "node:net";
import { setImmediate } from "node:timers";
import { parseIp } from "../kit/pure/ip.ts";
import type { SrvRecord } from "./dns_resolver.ts";

/** The server's behaviour on a query. */
export type DnsMode = "answer" | "servfail" | "unresponsive";

const TYPES: ReadonlyMap<number, "A" | "AAAA" | "SRV"> = new Map([
  [1, "A"],
  [28, "AAAA"],
  [33, "SRV"],
]);

function encodeName(name: string): Buffer {
  const labels = name.split(".").filter((label) => label !== "");
  return Buffer.concat([
    ...labels.map((label) => Buffer.concat([Buffer.from([label.length]), Buffer.from(label)])),
    Buffer.from([0]),
  ]);
}

function encodeSrv({ priority, weight, port, name }: SrvRecord): Buffer {
  const fixed = Buffer.alloc(6);
  fixed.writeUInt16BE(priority, 0);
  fixed.writeUInt16BE(weight, 2);
  fixed.writeUInt16BE(port, 4);
  return Buffer.concat([fixed, encodeName(name)]);
}

/** The server. Its tables and its mode may change at any time. */
export class DnsServer {
  /** Applies to subsequent queries. */
  mode: DnsMode = "answer";
  /** Addresses by name; a name in neither table does not exist. */
  readonly addresses: Map<string, readonly string[]> = new Map();
  /** SRV records by name. */
  readonly services: Map<string, readonly SrvRecord[]> = new Map();
  /** Response codes by domain, for the names in it that neither table has. 0 is a wildcard of another type. */
  readonly domains: Map<string, number> = new Map();
  /** The number of records in a response that does not fit a datagram. */
  truncatedRecords: number = 0;
  /** Applies to subsequent queries over TCP. */
  tcpMode: "answer" | "cut" | "unresponsive" = "answer";
  /** Queries so far, `A peers.test`. */
  readonly queries: string[] = [];
  readonly #socket: Socket = createSocket("udp4");
  #listener: Server | undefined;
  #onQuery: () => void = () => {};

  /** Starts the server and resolves to `127.0.0.1:port`. */
  async listen(port = 0): Promise<string> {
    // Replying to an abandoned query causes ECONNREFUSED, which one runtime emits as an event.
    this.#socket.on("error", () => {});
    this.#socket.on("message", (query, from) => {
      const whole = this.#reply(query);
      const reply = whole && whole.length > 512 ? this.#reply(query, this.truncatedRecords) : whole;
      this.#onQuery();
      if (reply !== undefined) this.#socket.send(reply, from.port, from.address);
    });
    await new Promise<void>((resolve) => this.#socket.bind(port, "127.0.0.1", resolve));
    return `127.0.0.1:${this.#socket.address().port}`;
  }

  /** Also serves TCP. Each response is written in two parts, the first of which ends within its length. */
  async listenTcp(port: number): Promise<void> {
    const listener = this.#listener = createServer({ noDelay: true }, (socket) => {
      socket.on("error", () => {}).on("data", (query: Buffer) => {
        const reply = this.#reply(query.subarray(2));
        if (reply === undefined || this.tcpMode === "unresponsive") return;
        const rest = Buffer.from([reply.length & 0xff, ...reply]);
        socket.write(Buffer.from([reply.length >> 8]), () => {
          setImmediate(() => socket.end(this.tcpMode === "cut" ? rest.subarray(0, -1) : rest));
        });
      });
    });
    await new Promise<void>((resolve) => listener.listen(port, "127.0.0.1", resolve));
  }

  /** Resolves once the next query has arrived. */
  nextQuery(): Promise<void> {
    return new Promise((resolve) => this.#onQuery = resolve);
  }

  close(): Promise<void> {
    this.#listener?.close();
    return new Promise((resolve) => this.#socket.close(() => resolve()));
  }

  #records(type: string | undefined, name: string): readonly Buffer[] {
    if (type === "SRV") return (this.services.get(name) ?? []).map(encodeSrv);
    const length = type === "A" ? 4 : 16;
    return (this.addresses.get(name) ?? [])
      .map((address) => Buffer.from(parseIp(address)?.bytes ?? []))
      .filter((bytes) => bytes.length === length);
  }

  #reply(query: Buffer, maxRecords?: number): Buffer | undefined {
    const labels: string[] = [];
    let at = 12;
    for (let length = query[at] ?? 0; length > 0; length = query[at] ?? 0) {
      labels.push(query.toString("ascii", at + 1, at + 1 + length));
      at += 1 + length;
    }
    const name = labels.join(".").toLowerCase();
    const code = query.readUInt16BE(at + 1);
    const type = TYPES.get(code);
    this.queries.push(`${type} ${name}`);
    if (this.mode === "unresponsive") return undefined;
    const known = this.addresses.has(name) || this.services.has(name);
    const records = this.mode === "answer" ? this.#records(type, name).slice(0, maxRecords) : [];
    const head = Buffer.from(query.subarray(0, at + 5));
    const [, rcode = 3] = [...this.domains].find(([domain]) => name.endsWith(`.${domain}`)) ?? [];
    head[2] = maxRecords === undefined ? 0x81 : 0x83;
    head[3] = 0x80 | (this.mode === "servfail" ? 2 : known ? 0 : rcode);
    head.writeUInt16BE(records.length, 6);
    head.writeUInt16BE(0, 8);
    head.writeUInt16BE(0, 10);
    const results = records.map((data) => {
      const fixed = Buffer.alloc(12);
      fixed.writeUInt16BE(0xc00c, 0);
      fixed.writeUInt16BE(code, 2);
      fixed.writeUInt16BE(1, 4);
      fixed.writeUInt32BE(1, 6);
      fixed.writeUInt16BE(data.length, 10);
      return Buffer.concat([fixed, data]);
    });
    return Buffer.concat([head, ...results]);
  }
}
