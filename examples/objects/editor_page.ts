/**
 * Serves the editor's page, and Yjs from the installed package. In an application of yours a bundler does this.
 *
 * @module
 */
import { Hono } from "hono";
import { readFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { pathToFileURL } from "node:url";

const yjs = new URL(import.meta.resolve("yjs"));
const lib0 = pathToFileURL(createRequire(yjs).resolve("lib0/package.json"));

function file(url: URL, type = "javascript"): Promise<Response> {
  return readFile(url, "utf8").then(
    (text) => new Response(text, { headers: { "content-type": `text/${type}; charset=utf-8` } }),
    () => new Response("Not found", { status: 404 }),
  );
}

export const app: Hono = new Hono();
app.get("/", () => file(new URL("./editor.html", import.meta.url), "html"));
app.get("/yjs.js", () => file(yjs));
app.get("/lib0/*", (c) => {
  const [, name, ending] = /^\/lib0\/(\w[\w/-]*(?:\.common)?)(\.js)?$/.exec(c.req.path) ?? [];
  if (name === undefined) return c.notFound();
  if (ending !== undefined) return file(new URL(`${name}.js`, lib0));
  // A browser takes two addresses for two modules, also after a redirect.
  return c.body(`export * from "/lib0/${name}.js";`, 200, { "content-type": "text/javascript" });
});
