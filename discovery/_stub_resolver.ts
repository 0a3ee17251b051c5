/**
 * Asks name servers for addresses, over UDP and then TCP. Deno's own resolver cannot serve as the
 * fallback of `lookup`: it answers from the hosts file too, and reports a missing family as a missing
 * name.
 *
 * @module
 */
import { parseIp } from "../kit/pure/ip.ts";
import { decodeResponse, type DnsResponse, encodeQuery } from "./_dns_message.ts";

const PORT = 53;
/** The timeout of TCP if UDP has brought some of the addresses, since a firewall may drop TCP. */
const COMPLETION_TIMEOUT_MS = 250;

/** Sends a query and reports the response, or `undefined` for a failure. Returns a function that closes the socket. */
type Send = (
  server: string,
  query: Uint8Array,
  end: (response: DnsResponse | undefined) => void,
) => () => void;

/** The part of the `Resolver` of `node:dns` that finds addresses. It runs one query at a time. */
export class StubResolver {
  readonly #servers: readonly string[];
  readonly #timeoutMs: number;
  #isCancelled = false;
  #endExchange: () => void = () => {};

  /** @param servers IP addresses, which are tried in turn, twice. @param timeoutMs For each attempt. */
  constructor(servers: readonly string[], timeoutMs: number) {
    this.#servers = servers;
    this.#timeoutMs = timeoutMs;
  }

  /** Queries an absolute name. @throws {Error} With the `code` that `node:dns` would give. */
  async resolve(name: string, family: 4 | 6): Promise<readonly string[]> {
    let code = "ETIMEOUT";
    for (const server of [...this.#servers, ...this.#servers]) {
      const [id] = crypto.getRandomValues(new Uint16Array(1));
      const response = await this.#ask(server, encodeQuery(id!, name, family));
      if (response === undefined) continue;
      if (response.addresses.length > 0) return response.addresses;
      code = response.rcode === 0 ? "ENODATA" : response.rcode === 3 ? "ENOTFOUND" : "ESERVFAIL";
      if (code !== "ESERVFAIL") break;
    }
    throw Object.assign(new Error(`query${family === 4 ? "A" : "Aaaa"} ${code} ${name}`), { code });
  }

  /** Fails the running query, and all later ones. */
  cancel(): void {
    this.#isCancelled = true;
    this.#endExchange();
  }

  /** Repeats a truncated response over TCP (RFC 7766 section 5). One without addresses does not show that there are none. */
  async #ask(server: string, query: Uint8Array): Promise<DnsResponse | undefined> {
    const first = await this.#exchange(sendUdp, server, query, this.#timeoutMs);
    if (!first?.isTruncated) return first;
    if (first.addresses.length === 0) {
      return await this.#exchange(sendTcp, server, query, this.#timeoutMs);
    }
    const whole = await this.#exchange(sendTcp, server, query, COMPLETION_TIMEOUT_MS);
    return whole?.addresses.length ? whole : first;
  }

  async #exchange(
    send: Send,
    server: string,
    query: Uint8Array,
    timeoutMs: number,
  ): Promise<DnsResponse | undefined> {
    if (this.#isCancelled) return undefined;
    const { promise, resolve } = Promise.withResolvers<DnsResponse | undefined>();
    const close = send(server, query, resolve);
    this.#endExchange = () => resolve(undefined);
    const timer = setTimeout(this.#endExchange, timeoutMs);
    return await promise.finally(() => {
      clearTimeout(timer);
      close();
    });
  }
}

const sendUdp: Send = (server, query, end) => {
  const { createSocket } = globalThis.process.getBuiltinModule("node:dgram");
  const ip = parseIp(server);
  const socket = createSocket(ip?.family === 6 ? "udp6" : "udp4");
  socket.on("error", () => end(undefined)).on("message", (bytes, { address, port }) => {
    const isFromServer = port === PORT && parseIp(address)?.text === ip?.text;
    const response = isFromServer ? decodeResponse(bytes, query) : undefined;
    if (response !== undefined) end(response);
  });
  socket.send(query, PORT, server, (error) => error && end(undefined));
  return () => socket.close();
};

/** Each message follows its length in two bytes (RFC 1035 section 4.2.2), which bounds the buffer. */
const sendTcp: Send = (server, query, end) => {
  const socket = globalThis.process.getBuiltinModule("node:net").connect(PORT, server);
  const received = new Uint8Array(2 + 0xffff);
  let receivedBytes = 0;
  socket.on("error", () => end(undefined)).on("close", () => end(undefined));
  socket.on("data", (chunk: Uint8Array) => {
    const fitting = chunk.subarray(0, received.length - receivedBytes);
    received.set(fitting, receivedBytes);
    receivedBytes += fitting.length;
    const totalBytes = 2 + (received[0]! << 8 | received[1]!);
    if (receivedBytes >= totalBytes) end(decodeResponse(received.subarray(2, totalBytes), query));
  });
  socket.write(Uint8Array.of(query.length >> 8, query.length, ...query));
  return () => socket.destroy();
};
