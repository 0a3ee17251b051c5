/** Searches in a namespace whose name server is this process, and prints the results. @module */
import process from "node:process";
import { DnsServer } from "../_harness.ts";
import { dnsPeers, resolveAll, srvPeers, systemResolver } from "../mod.ts";

const server = new DnsServer();
await server.listen(53);
server.domains.set("empty.test", 0).set("failing.test", 2).set("refusing.test", 5);
const records = {
  "a.test": ["192.0.2.11"],
  "a.test.empty.test": ["192.0.2.99"],
  "gone.test.empty.test": ["192.0.2.99"],
  "own.pods.test": ["192.0.2.1", "192.0.2.2"],
  "own": ["2001:db8::99"],
};
for (const [name, addresses] of Object.entries(records)) server.addresses.set(name, addresses);
const offer = (name: string, targets: Record<string, number>) =>
  server.services.set(
    name,
    Object.entries(targets).map(([name, port]) => ({ name, port, priority: 0, weight: 0 })),
  );
offer("_ck._tcp.short.pods.test", { "a.test": 7 });
offer("_ck._tcp.full.test", { "a.test": 7 });
offer("_ck._tcp.a.b.c.test", { "a.test": 7 });
offer("_ck._tcp.a.b.c.test.pods.test", { "a.test": 99 });
offer("_ck._tcp.mixed.test", { "a.test": 1, "gone.test": 2, "pinned.test": 3, "localhost": 4 });

const shown = (found: Promise<readonly string[]>): Promise<string> =>
  found.then((list) => list.toSorted().join(" "), () => "none");
const service = (name: string): Promise<string> => shown(srvPeers({ name, family: 4 }).discover());
process.stdout.write(JSON.stringify({
  srvInDomain: await service("_ck._tcp.short"),
  srvAsGiven: await service("_ck._tcp.full.test"),
  srvWithManyDots: await service("_ck._tcp.a.b.c.test"),
  targets: await service("_ck._tcp.mixed.test."),
  targetsByDns: await shown(systemResolver().resolve4("a.test", { isAbsolute: true })),
  searchedTargets: server.queries.filter((query) => /^A+ \w+\.test\./.test(query)),
  own: await shown(dnsPeers({ name: "own", port: 1 }).discover()),
  seed: await shown(resolveAll(["own:1"])),
  otherFamily: await shown(systemResolver().resolve6("own")),
}));
await server.close();
