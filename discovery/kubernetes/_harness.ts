/**
 * A scripted API server with TLS on loopback, and the files of a service account.
 *
 * @module
 */
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import type { ServerResponse } from "node:http";
import { createServer, type Server } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import type { Slice } from "./core/slices.ts";

/** A file of `testdata/tls`. */
export const pem = (name: string): URL =>
  new URL(`../../tests/testdata/tls/${name}.pem`, import.meta.url);

/** One request. */
export interface ApiRequest {
  readonly method: string;
  readonly path: string;
  readonly query: Readonly<Record<string, string>>;
  readonly authorization: string | undefined;
  readonly response: ServerResponse;
}

/** A slice of pods, whose `uid` is the last number of their address. */
export function slice(
  name: string,
  version: number,
  hosts: readonly string[],
  more: object = {},
): Slice {
  return {
    metadata: { name, resourceVersion: String(version) },
    addressType: hosts[0]?.includes(":") ? "IPv6" : "IPv4",
    endpoints: hosts.map((host) => ({
      addresses: [host],
      conditions: {},
      targetRef: { uid: /\d*$/.exec(host)![0] },
    })),
    ...more,
  };
}

/** The body of a list. */
export function list(version: number, items: readonly unknown[], more: object = {}): string {
  const metadata = { resourceVersion: String(version), ...more };
  return JSON.stringify({ kind: "EndpointSliceList", metadata, items });
}

/** The server, and the folder of an account that trusts it. */
export class FakeApiServer {
  readonly accountDir: string = mkdtempSync(`${tmpdir()}/account-`);
  /** Requests that the test has not consumed yet. */
  readonly received: ApiRequest[] = [];
  /** Called for each request. */
  onRequest: (received: ApiRequest) => void = (received) => this.received.push(received);
  port = 0;
  #server: Server | undefined;

  constructor() {
    copyFileSync(pem("ca"), `${this.accountDir}/ca.crt`);
    writeFileSync(`${this.accountDir}/token`, "first\n");
    writeFileSync(`${this.accountDir}/namespace`, "prod");
  }

  /** Starts listening, reusing the previous port after a restart. */
  async start(): Promise<void> {
    const tls = { cert: readFileSync(pem("node")), key: readFileSync(pem("node-key")) };
    const server = this.#server = createServer(tls, ({ method = "", url, headers }, response) => {
      const { pathname: path, searchParams } = new URL(url!, "https://localhost");
      const query = Object.fromEntries(searchParams);
      this.onRequest({ method, path, query, authorization: headers.authorization, response });
    });
    await new Promise<void>((resolve) => server.listen(this.port, "127.0.0.1", resolve));
    this.port = (server.address() as AddressInfo).port;
  }

  /** Closes all connections and refuses new ones. */
  async stop(): Promise<void> {
    this.#server!.closeAllConnections();
    await new Promise((resolve) => this.#server!.close(resolve));
  }

  async close(): Promise<void> {
    await this.stop();
    rmSync(this.accountDir, { recursive: true, force: true });
  }
}
