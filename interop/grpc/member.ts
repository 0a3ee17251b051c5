// deno-lint-ignore-file no-console
/**
 * A member that serves migration: `PORT GRPC_PORT HTTP_PORT [LIMITS]`. Its service `http` answers `/calls` with how often the provider was
 * called, `/change` by changing its metadata, and `/bytes` as a plain file server would.
 *
 * @module
 */
import { createServer } from "node:http";
import process from "node:process";
import { Readable } from "node:stream";
import { Cluster, type DataEntry } from "../../cluster/mod.ts";
import { serveMigration } from "../../migrate/mod.ts";

const [port, grpcPort, httpPort, limits = "{}"] = process.argv.slice(2);
const tables = new Map<number, DataEntry[]>();
const calls = { exports: 0, imports: 0 };
let file: Uint8Array[] = [];

createServer(async (request, response) => {
  if (request.url === "/change") {
    await cluster.updateSelf({ metadata: { changedAt: String(Date.now()) } });
  } else if (request.url === "/bytes") {
    if (request.method === "GET") return Readable.from(file).pipe(response);
    file = [];
    file = await Array.fromAsync(request);
  }
  response.end(JSON.stringify(calls));
}).listen(Number(httpPort), "127.0.0.1");

const cluster = await Cluster.join({
  listen: `127.0.0.1:${port}`,
  services: { http: `:${httpPort}` },
  secret: "wonder",
  replicas: 1,
  provide: {
    durable: false,
    limits: JSON.parse(limits),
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
});
await serveMigration(cluster, { listen: `:${grpcPort}` });
console.log("{}");
