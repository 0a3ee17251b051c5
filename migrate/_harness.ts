/**
 * A member in virtual time whose service is on a real port, and a gRPC client for it.
 *
 * @module
 */
import { type Client, Code, ConnectError, createClient } from "@connectrpc/connect";
import { createGrpcTransport, Http2SessionManager } from "@connectrpc/connect-node";
import { connect, createServer } from "node:net";
import { type Served, served, settled } from "../cluster/http/_harness.ts";
import type { Cluster, DataEntry, DataProvider, MemoryCoordination } from "../cluster/mod.ts";
import { MigrationService, serveMigration, type ServeMigrationOptions } from "./mod.ts";

export const secret = "wonder";

/** Data in arrays, and how often each method was called. */
export class Tables implements DataProvider {
  readonly durable = false;
  readonly data: Map<number, DataEntry[]> = new Map();
  exports = 0;
  imports = 0;
  /** Called after each entry that came, with how many there are. */
  took: (count: number) => unknown = () => {};

  export(partition: number): Iterable<DataEntry> | AsyncIterable<DataEntry> {
    this.exports++;
    return this.data.get(partition) ?? [];
  }

  async import(partition: number, entries: AsyncIterable<DataEntry>): Promise<void> {
    this.imports++;
    const table: DataEntry[] = [];
    this.data.set(partition, table);
    for await (const entry of entries) await this.took(table.push(entry));
  }

  remove(partition: number): void {
    this.data.delete(partition);
  }
}

/** A relay on loopback that can be cut; by itself on each connection that has carried so many bytes. */
export function relay(port: number, cutAfterBytes = Infinity): Promise<Served> {
  return served(createServer({ noDelay: true }, (outer) => {
    const inner = connect({ port, host: "127.0.0.1", noDelay: true });
    let bytes = 0;
    for (const [from, to] of [[outer, inner], [inner, outer]] as const) {
      from.on("error", () => {}).on("close", () => to.destroy()).pipe(to);
      from.on("data", ({ length }) => (bytes += length) > cutAfterBytes && from.destroy());
    }
  }));
}

/** A client on a connection of its own. */
export function dial(url: string, tls?: object): Client<typeof MigrationService> & Disposable {
  const sessionManager = new Http2SessionManager(url, {}, tls);
  const client = createClient(
    MigrationService,
    createGrpcTransport({ baseUrl: url, sessionManager }),
  );
  return { ...client, [Symbol.dispose]: () => sessionManager.abort() };
}

/** Options of a call, with the secret. */
export function metadata(more: Record<string, string> = {}): { headers: Record<string, string> } {
  return { headers: { authorization: `Bearer ${secret}`, partition: "0", ...more } };
}

/** The name of the status that a call ends with. */
export function statusOf(call: Promise<unknown> | AsyncIterable<unknown>): Promise<string> {
  return (call instanceof Promise ? call : Array.fromAsync(call)).then(
    () => "OK",
    (error) => Code[ConnectError.from(error).code],
  );
}

/** All that a test needs. */
export interface Rig extends AsyncDisposable {
  readonly a: Cluster;
  readonly coordination: MemoryCoordination;
  readonly tables: Tables;
  /** Another one after each cut. */
  readonly client: Client<typeof MigrationService>;
  /** Breaks the connection. */
  cut(): void;
}

/** Sets it up. */
export async function rig(
  options: ServeMigrationOptions = {},
  tables: Tables = new Tables(),
): Promise<Rig> {
  const { a, coordination } = await settled(["a"], {
    secret,
    replicas: 1,
    partitions: 2,
    provide: tables,
  });
  const server = await serveMigration(a, { listen: "127.0.0.1:0", ...options });
  const line = await relay(server.port);
  let client = dial(`http://${line.addr}`);
  return {
    a,
    coordination,
    tables,
    get client() {
      return client;
    },
    cut() {
      line.cut();
      client = dial(`http://${line.addr}`);
    },
    async [Symbol.asyncDispose]() {
      client[Symbol.dispose]();
      await line.close();
      await server.close();
    },
  };
}
