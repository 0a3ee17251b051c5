/**
 * Asks name servers for addresses over UDP. Deno's own resolver cannot serve as the fallback of
 * `lookup`: it answers from the hosts file too, and reports a missing family as a missing name.
 *
 * @module
 */
import { parseIp } from "../kit/pure/ip.ts";
import { decodeResponse, type DnsResponse, encodeQuery } from "./_dns_message.ts";

/** The part of the `Resolver` of `node:dns` that finds addresses. */
export class UdpResolver {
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
      if (this.#isCancelled) break;
      const [id] = crypto.getRandomValues(new Uint16Array(1));
      const response = await this.#exchange(server, encodeQuery(id!, name, family));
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

  #exchange(server: string, query: Uint8Array): Promise<DnsResponse | undefined> {
    const { createSocket } = globalThis.process.getBuiltinModule("node:dgram");
    const ip = parseIp(server);
    const socket = createSocket(ip?.family === 6 ? "udp6" : "udp4");
    const { promise, resolve } = Promise.withResolvers<DnsResponse | undefined>();
    const end = this.#endExchange = (): void => resolve(undefined);
    const timer = setTimeout(end, this.#timeoutMs);
    socket.on("error", end).on("message", (bytes, { address, port }) => {
      const isFromServer = port === 53 && parseIp(address)?.text === ip?.text;
      const response = isFromServer ? decodeResponse(bytes, query) : undefined;
      if (response !== undefined) resolve(response);
    });
    socket.send(query, 53, server, (error) => error && end());
    return promise.finally(() => {
      clearTimeout(timer);
      socket.close();
    });
  }
}
