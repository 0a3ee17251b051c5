// @ts-nocheck: test code
// Users' tests may enable Deno's sanitizers, which `node:test` cannot.
import { Hono } from "hono";
import { createClient } from "../../cluster/client/mod.ts";
import { Cluster } from "../../mod.ts";
import { needs } from "../_needs.ts";
import { MEMBERS } from "./_harness_members.ts";

const options = { secret: "the long secret of the sanitizer test", partitions: 3, logger: false };

function leavesNothing(subject, fn) {
  globalThis.Deno?.test({
    name: `${subject} leave no timer or socket behind`,
    ignore: Boolean(needs("net", "read", "env", "sys").skip),
    sanitizeOps: true,
    sanitizeResources: true,
    fn,
  });
}

leavesNothing("the calls of a lone member", async () => {
  await using cluster = await Cluster.join({ listen: "127.0.0.1:0" });
  await cluster.store("visits").increment("all");
});

leavesNothing("members from join() and their client", async () => {
  await using a = await Cluster.join({ ...options, listen: "127.0.0.1:0" });
  await using b = await Cluster.join({ ...options, listen: "127.0.0.1:0", seeds: [a.self.addr] });
  await using client = await createClient({ endpoints: [b.self.addr], secret: options.secret });
  await client.store("visits").increment("all");
});

for (const [kind, create] of Object.entries(MEMBERS)) {
  leavesNothing(`mounted ${kind}s`, async () => {
    const apps = [new Hono(), new Hono()];
    const mounted = Promise.withResolvers();
    const servers = apps.map((app) =>
      Deno.serve(
        { hostname: "127.0.0.1", port: 0, onListen() {} },
        (request, info) => mounted.promise.then(() => app.fetch(request, info)),
      )
    );
    const peers = Object.fromEntries(
      servers.map(({ addr }, i) => [`m${i}`, `127.0.0.1:${addr.port}`]),
    );
    const all = await Promise.all(
      Object.entries(peers).map(([name, addr], i) =>
        create({ name, addr, peers, options, leaseMs: 2_500 }, apps[i])
      ),
    );
    all.forEach(({ member }, i) => apps[i].route("/", member.routes()));
    mounted.resolve();
    await Promise.all(all.map(({ start }) => start?.()));
    await all[0].add?.(1);
    for (const { close } of all) await close();
    await Promise.all(servers.map((server) => server.shutdown()));
  });
}
