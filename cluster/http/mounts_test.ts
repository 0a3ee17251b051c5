// @ts-nocheck: test code
import { assertEquals, assertMatch } from "@std/assert";
import { Hono } from "hono";
import { Hono as Hono4 } from "hono4";
import { after, before, describe, it } from "node:test";
import { needs } from "../../tests/_needs.ts";
import { Cluster } from "../cluster.ts";

const HTML = { headers: { accept: "text/html" } };

async function seen(app, path: string, init?: RequestInit): Promise<string> {
  const response = await app.request(path, init);
  return `${response.status} ${await response.text()}`;
}

for (const thread of [false, true]) {
  describe(`mounted routes with thread: ${thread}`, needs("net", "read", "env", "sys"), () => {
    let cluster: Cluster;
    before(async () => {
      cluster = await Cluster.join({ listen: "127.0.0.1:0", thread, logger: false });
    });
    after(() => cluster.close());

    for (const [name, App] of Object.entries({ "the package's Hono": Hono, "another": Hono4 })) {
      const ownPage = (c) => c.text("our page", 404);

      it(`serves probes, metrics and the dashboard at any path of ${name}`, async () => {
        const routes = new App().route("/cluster", cluster.api())
          .route("/", cluster.metricsRoutes());
        for (const [pattern, base] of [["/", ""], ["/a/b", "/a/b"], ["/:tenant{[^/]+}", "/acme"]]) {
          const app = new App().route(pattern, routes);
          assertMatch(await seen(app, `${base}/cluster/ready`), /^200 /);
          assertMatch(await seen(app, `${base}/cluster/health`), /^200 /);
          assertMatch(await seen(app, `${base}/metrics`), /^200 # HELP/);
          assertMatch(await seen(app, `${base}/cluster`, HTML), /^200 <!doctype html/i);
          assertMatch(await seen(app, `${base}/cluster/`, HTML), /^200 <!doctype html/i);
          assertMatch(await seen(app, `${base}/cluster/missing/`, HTML), /^404 .*no such route/);
        }
      });

      it(`leaves the 404 responses of ${name} alone`, async () => {
        const atRoot = new App().route("/", cluster.api()).notFound(ownPage);
        assertEquals(await seen(atRoot, "/shop/missing"), "404 our page");
        const below = new App().route("/cluster", cluster.api())
          .get("/cluster/own", (c) => c.text("no such user", 404)).notFound(ownPage);
        assertEquals(await seen(below, "/shop/missing"), "404 our page");
        assertEquals(await seen(below, "/cluster/own"), "404 no such user");
        assertMatch(await seen(below, "/cluster/missing"), /^404 .*no such route/);
      });
    }
  });
}
