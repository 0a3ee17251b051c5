/**
 * Members and servers for tests of what speaks HTTP.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo, Server, Socket } from "node:net";
import type { Logger } from "../../kit/logger.ts";
import { Cluster } from "../cluster.ts";
import type { JoinOptions } from "../join.ts";
import { memory, type MemoryCoordination } from "../coordination/memory/memory.ts";

export const silent: Logger = { debug() {}, info() {}, warn() {}, error() {} };

/** Members in virtual time, at rest. Their `addr` is made up: never dial it. */
export async function settled(
  names: readonly string[],
  options: JoinOptions | ((name: string) => JoinOptions) = {},
  coordination: MemoryCoordination = memory(),
): Promise<{ coordination: MemoryCoordination; members: Cluster[]; a: Cluster; b: Cluster }> {
  const members: Cluster[] = [];
  for (const name of names) {
    const own = typeof options === "function" ? options(name) : options;
    members.push(await Cluster.join({ name, coordination, logger: silent, partitions: 8, ...own }));
  }
  await coordination.advance(5_000);
  return { coordination, members, a: members[0]!, b: members[1]! };
}

/** A server on loopback. */
export interface Served extends AsyncDisposable {
  readonly addr: string;
  /** Closes all connections. */
  cut(): void;
  close(): Promise<void>;
}

/** Listens; a function is served by `node:http`, where it can misbehave in any way. */
export async function served(what: RequestListener | Server): Promise<Served> {
  const server: Server = typeof what === "function" ? createServer(what) : what;
  const sockets = new Set<Socket>();
  server.on("connection", (socket) => sockets.add(socket));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const cut = () => sockets.forEach((socket) => socket.destroy());
  const close = () =>
    new Promise<void>((resolve) => {
      server.close(() => resolve());
      cut();
    });
  const addr = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { addr, cut, close, [Symbol.asyncDispose]: close };
}

/** A certificate for loopback, with its authority. */
export function testTls(): { ca: string; cert: string; key: string } {
  const pem = (name: string) =>
    readFileSync(new URL(`../../tests/testdata/tls/${name}.pem`, import.meta.url), "utf8");
  return { ca: pem("ca"), cert: pem("node"), key: pem("node-key") };
}
