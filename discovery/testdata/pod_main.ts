/** Resolves names in a namespace whose name server is this process, and prints the results. @module */
import process from "node:process";
import { DnsServer } from "../_harness.ts";
import { type Discovery, dnsPeers, srvPeers, systemResolver, type SystemResolverOptions } from "../mod.ts";

const server = new DnsServer();
await server.listen(53);
const records = {
  "members.dev.pods.test": ["192.0.2.11"],
  "members.dev": ["192.0.2.99", "2001:db8::99"],
  "pinned.dev": ["192.0.2.98"],
  "own.ns.pods.test": ["192.0.2.1", "192.0.2.2"],
  "own.dev.pods.test": ["192.0.2.1", "192.0.2.3"],
  "container": ["192.0.2.1", "192.0.2.4", "2001:db8::4"],
  "own.dev": ["2001:db8::97"],
};
for (const [name, addresses] of Object.entries(records)) server.addresses.set(name, addresses);
server.services.set("_ck._tcp.members.dev.pods.test", [
  { name: "members.dev.pods.test", port: 7, priority: 0, weight: 0 },
]);

const found = async (source: Discovery): Promise<string> =>
  [...await source.discover()].sort().join(" ");
const named = (name: string, options?: SystemResolverOptions): Promise<string> =>
  found(dnsPeers({ name, port: 1, resolver: systemResolver(options) }));
process.stdout.write(JSON.stringify({
  short: await named("members.dev"),
  absolute: await named("members.dev."),
  pinned: await named("pinned.dev"),
  own: await named("own"),
  ownAndPublic: await named("own.dev"),
  container: await named("container"),
  srv: await found(srvPeers({ name: "_ck._tcp.members.dev" })),
  servers: await named("members.dev", { servers: ["127.0.0.1"] }),
  dnsOnly: await named("pinned.dev", { lookup: false }),
}));
await server.close();
