// deno-lint-ignore-file no-console
/**
 * A member that serves migration: `PORT GRPC_PORT HTTP_PORT [OPTIONS]`. Its service `http` answers `/calls` with how often the provider was
 * called.
 *
 * @module
 */
import { getRequestListener } from "@hono/node-server";
import { once } from "node:events";
import { createServer } from "node:http";
import { createServer as createHttp2Server } from "node:http2";
import process from "node:process";
import { Cluster, type ClusterOptions, type DataEntry } from "../../../cluster/mod.ts";
import { migrationHandler, serveMigration } from "../../../migrate/mod.ts";

/** `OPTIONS`, as JSON. */
export interface MemberOptions {
  /** One `node:http2` server on `PORT` serves both the members and gRPC. */
  readonly onePort?: boolean;
}

const [port, grpcPort, httpPort, json = "{}"] = process.argv.slice(2);
const { onePort }: MemberOptions = JSON.parse(json);
const tables = new Map<number, DataEntry[]>();
const calls = { exports: 0, imports: 0 };

createServer((_, response) => response.end(JSON.stringify(calls)))
  .listen(Number(httpPort), "127.0.0.1");

const addr = `127.0.0.1:${port}`;
const options: ClusterOptions = {
  advertiseAddr: addr,
  services: { http: `:${httpPort}` },
  secret: "wonder",
  replicas: 1,
  provide: {
    durable: false,
    export(partition) {
      calls.exports++;
      return tables.get(partition) ?? [];
    },
    async import(partition, entries) {
      calls.imports++;
      tables.set(partition, await Array.fromAsync(entries));
    },
    remove: (partition) => tables.delete(partition),
  },
};
const cluster = onePort ? new Cluster(options) : await Cluster.join({ ...options, listen: addr });
if (onePort) {
  const fallback = getRequestListener(cluster.routes().fetch);
  const server = createHttp2Server(migrationHandler(cluster, { fallback }));
  await once(server.listen(Number(port), "127.0.0.1"), "listening");
  await cluster.start();
} else await serveMigration(cluster, { listen: `127.0.0.1:${grpcPort}` });
console.log("{}");
