/** Resolves large names in a namespace whose name server is this process, and prints the counts. @module */
import process from "node:process";
import { DnsServer } from "../_harness.ts";
import { dnsPeers, systemResolver } from "../mod.ts";

const server = new DnsServer();
await server.listen(53);
await server.listenTcp(53);
const numbers = Array.from({ length: 40 }, (_, at) => at + 1);
server.addresses.set("own.pods.test", numbers.map((number) => `192.0.2.${number}`));
server.services.set(
  "_ck._tcp.pods.test",
  numbers.map((port) => ({ name: "a.test", port, priority: 0, weight: 0 })),
);

const count = (found: Promise<readonly unknown[]>): Promise<unknown> =>
  found.then(({ length }) => length, ({ code }) => code);
const direct = (truncatedRecords: number, tcpMode: DnsServer["tcpMode"]): Promise<unknown> => {
  Object.assign(server, { truncatedRecords, tcpMode });
  return count(systemResolver().resolve4("own"));
};
process.stdout.write(JSON.stringify({
  addresses: await count(dnsPeers({ name: "own", port: 1 }).discover()),
  services: await count(systemResolver().resolveSrv("_ck._tcp")),
  afterSome: await direct(5, "answer"),
  ..."Deno" in globalThis && {
    cut: await direct(5, "cut"),
    unresponsive: await direct(5, "unresponsive"),
    cutAndEmpty: await direct(0, "cut"),
  },
}));
await server.close();
