/**
 * Checks of the adapters with their libraries' types, Keyv's conformance suite and Fastify.
 *
 * @module
 */
import { assertEquals, assertMatch } from "@std/assert";
import type { Project } from "./project.ts";

/** Five members on real sockets, once each leads partitions. Valid as JavaScript and as TypeScript. */
const FIVE_MEMBERS = `
import { Cluster } from "@ck/cluster";
const members = [await Cluster.join({ listen: "127.0.0.1:0", logger: false })];
while (members.length < 5) {
  members.push(await Cluster.join({ listen: "127.0.0.1:0", seeds: [members[0].self.addr], logger: false }));
}
while (new Set(Array.from({ length: 500 }, (_, i) => members[0].leader("key" + i)?.name ?? members[0].self.name)).size < 5) {
  await new Promise((resolve) => setTimeout(resolve, 100));
}
`;

const EVERY_ADAPTER = `
import { Cluster, memory } from "@ck/cluster";
import { sessionStore } from "@ck/cluster/adapters/express-session";
import { keyvStore } from "@ck/cluster/adapters/keyv";
import { rateLimitStore } from "@ck/cluster/adapters/rate-limit";
import { unstorageDriver } from "@ck/cluster/adapters/unstorage";
import { rateLimit } from "express-rate-limit";
import session from "express-session";
import { rateLimiter } from "hono-rate-limiter";
import { Keyv, type KeyvStorageAdapter } from "keyv";
import { Keyv as Keyv5, type KeyvStoreAdapter } from "keyv5";
import { createStorage } from "unstorage";
async function main() {
  const cluster = await Cluster.join({ coordination: memory() });
  const [six, five]: [KeyvStorageAdapter, KeyvStoreAdapter] = [keyvStore(cluster), keyvStore(cluster)];
  const storage = createStorage({ driver: unstorageDriver(cluster) });
  await storage.setItem("key", 1);
  const [store, hits] = [sessionStore(cluster), rateLimitStore(cluster)];
  session({ store, secret: "secret", resave: false, saveUninitialized: false });
  rateLimit({ store: rateLimitStore(cluster) });
  rateLimiter({ store: hits, keyGenerator: () => "key" });
  // @ts-expect-error
  const wrong = () => rateLimit({ store });
  console.log(
    await new Keyv(six).set("key", 1),
    await new Keyv5(five).set("key", 1),
    await storage.getItem("key"),
    store instanceof session.Store,
    (await hits.increment("key")).totalHits,
  );
}
main();
`;

/** TypeScript accepts each adapter as its library's store, in both module formats. The main entry loads none. */
export async function adapters(project: Project): Promise<void> {
  for (const file of ["app.mts", "app.cts"]) project.write(file, EVERY_ADAPTER);
  const flags = ["--strict", "--skipLibCheck", "--module", "nodenext"];
  await project.run(["tsc", ...flags, "app.mts", "app.cts"]);
  for (const file of ["app.mjs", "app.cjs"]) {
    assertEquals(await project.run(["node", file]), "true true 1 true 1\n");
  }
  const loadsAdapter = (name: string) =>
    project.run([
      "node",
      "-p",
      `const urls = [];
      require("node:module").registerHooks({ load: (url, context, next) => (urls.push(url), next(url, context)) });
      require("${name}");
      urls.some((url) => /dist.adapters|node_modules.express-session/.test(url))`,
    ]);
  assertEquals(await loadsAdapter("@ck/cluster"), "false\n");
  assertEquals(await loadsAdapter("@ck/cluster/adapters/keyv"), "true\n");
}

/**
 * `@keyv/test-suite` passes, with each Keyv instance on the next of five members. Its one test that
 * gives a store two namespaces must be refused, and is repeated with a store for each.
 */
export async function keyvSuite(project: Project): Promise<void> {
  project.write(
    "keyv.test.mjs",
    `import { keyvStore } from "@ck/cluster/adapters/keyv";
    import suite, { keyvIteratorTests } from "@keyv/test-suite";
    import Keyv from "keyv";
    import * as test from "vitest";
    ${FIVE_MEMBERS}
    let turn = 0;
    const store = () => keyvStore(members[turn++ % 5]);
    suite(test, Keyv, store);
    keyvIteratorTests(test, Keyv, store);
    test.it("iterator() keeps the namespaces of two stores apart", async ({ expect }) => {
      const both = ["one", "two"].map((namespace) => new Keyv({ store: store(), namespace }));
      for (const keyv of both) await keyv.set("k", keyv.namespace);
      for (const keyv of both) {
        expect(await Array.fromAsync(keyv.iterator())).toEqual([["k", keyv.namespace]]);
      }
    });`,
  );
  const output = await project.run(["vitest", "run", "--testTimeout=30000"], 1);
  assertMatch(output, /1 failed \| 42 passed \(43\)/);
  assertMatch(output, /FAIL .* from other namespaces\nTypeError: Cannot share a Keyv store/);
}

/** Fastify's plugin takes the session store: a login reaches every member, outlives one, and expires. */
export async function fastify(project: Project): Promise<void> {
  project.write(
    "app.mts",
    `import { sessionStore } from "@ck/cluster/adapters/express-session";
    import cookie from "@fastify/cookie";
    import session from "@fastify/session";
    import Fastify from "fastify";
    declare module "fastify" { interface Session { user?: string } }
    ${FIVE_MEMBERS}
    const apps = members.map((member) => Fastify()
      .register(cookie)
      .register(session, {
        store: sessionStore(member),
        secret: "s".repeat(32),
        saveUninitialized: false,
        cookie: { secure: false, maxAge: 600_000 },
      })
      .get("/login", async (request) => request.session.user = "ada")
      .get("/brief", async (request) => (request.session.options({ maxAge: 100 }), ""))
      .get("/me", async (request) => request.session.user ?? "nobody"));
    const [{ name, value }] = (await apps[0].inject("/login")).cookies;
    const get = async (at: number, url: string) =>
      (await apps[at].inject({ url, cookies: { [name]: value } })).body;
    const count = () => new Promise((resolve) => sessionStore(members[0]).length((_, n) => resolve(n)));
    for (const at of apps.keys()) console.log(await get(at, "/me"));
    await members[4].close();
    console.log(await get(1, "/me"), await count());
    await get(2, "/brief");
    await new Promise((resolve) => setTimeout(resolve, 1_500));
    console.log(await count(), await get(3, "/me"));
    process.exit();`,
  );
  await project.run(["tsc", "--strict", "--skipLibCheck", "--module", "nodenext", "app.mts"]);
  assertEquals(await project.run(["node", "app.mjs"]), `${"ada\n".repeat(5)}ada 1\n0 nobody\n`);
}
