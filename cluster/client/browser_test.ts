// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { needsBrowser, openBrowser } from "../../tests/_harness_browser.ts";
import { listen } from "../../transport/mod.ts";
import { shop } from "./_harness.ts";

interface Bundler {
  build(options: object): Promise<{ outputs: Blob[] }>;
}

const bun = (globalThis as { Bun?: Bundler }).Bun;

describe(
  "the client in Chromium",
  bun ? needsBrowser() : { skip: "no bundler in this runtime" },
  () => {
    it("is small, watches from another origin, and follows refusals and a crash", async () => {
      // The other exports are for stores, which need the secret and so cannot be used in a browser.
      const names = "ClusterError, createClient, QuorumError, StoppedError, UnrecoverableError";
      const [entry, module] = ["entry.ts", "mod.ts"].map((name) =>
        fileURLToPath(new URL(name, import.meta.url))
      );
      const files = { [entry]: `export { ${names} } from ${JSON.stringify(module)};` };
      const { outputs } = await bun!.build({
        entrypoints: [entry],
        files,
        target: "browser",
        minify: true,
      });
      const code = await outputs[0]!.text();
      assert(gzipSync(code).length < 18_000, `${gzipSync(code).length} bytes`);
      await using world = await shop();
      const { key, servers, members: { a } } = world;
      await using site = await listen({
        fetch: ({ url }) =>
          url.endsWith(".js")
            ? new Response(code, { headers: { "content-type": "text/javascript" } })
            : new Response("<!doctype html>", { headers: { "content-type": "text/html" } }),
      });
      await using browser = await openBrowser();
      const page = await browser.newPage();
      await page.goto(`http://${site.addr}/`);
      await page.evaluate(`import("/client.js").then(async ({ createClient }) => {
      const options = { endpoints: ["${servers.a.addr}"], timeoutMs: 30000 };
      window.watching = await createClient(options);
      window.caching = await createClient({ ...options, cacheTtlMs: 600000 });
    })`);
      const who = (client: string) =>
        page.evaluate(`${client}.fetch("${key}", "/who").then((one) => one.text())`);
      assertEquals(await page.evaluate(`watching.partition("ключ")`), a.partition("ключ"));
      assertEquals(await who("watching"), "c");
      const withSecret = await page.evaluate(`import("/client.js").then(({ createClient }) =>
        createClient({ endpoints: ["${servers.a.addr}"], secret: "s" }).catch(String))`);
      assert(/^TypeError: .* in a browser/.test(withSecret), withSecret);
      await a.transferLeadership(key, "b");
      await world.coordination.advance(100);
      await page.waitForFunction(`watching.leader("${key}")?.name === "b"`);
      assertEquals(await who("caching"), "b");
      await servers.b.close();
      await world.crash("b");
      assertEquals(await who("caching"), a.leader(key)!.name);
    });
  },
);
