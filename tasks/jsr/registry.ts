/**
 * A JSR registry on loopback, with the routes that `deno publish`, `deno add` and an import use.
 *
 * @module
 */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { Hono } from "hono";
import { serveStatic } from "@hono/deno";

/** Starts a registry that keeps one version of each package in `folder`. */
export function serveRegistry(folder: string): Deno.HttpServer<Deno.NetAddr> {
  mkdirSync(folder);
  const app = new Hono()
    .get("/api/scopes/:scope/packages/:name", (c) => c.json({}))
    .post("/api/scopes/:scope/packages/:name/versions/:version", async (c) => {
      const { scope, name, version } = c.req.param();
      unpack(await c.req.raw.bytes(), `${folder}/@${scope}/${name}`, version);
      return c.json({ id: name, status: "success" });
    })
    .use(serveStatic({ root: folder, mimes: { ts: "text/typescript", json: "application/json" } }))
    .notFound((c) => c.json({ code: "notFound", message: c.req.path }, 404));
  return Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, app.fetch);
}

function unpack(tarball: Uint8Array, packageFolder: string, version: string): void {
  const root = `${packageFolder}/${version}`;
  mkdirSync(root, { recursive: true });
  writeFileSync(`${root}.tgz`, tarball);
  execFileSync("tar", ["-xzf", `${root}.tgz`], { cwd: root });
  const files = readdirSync(root, { recursive: true, encoding: "utf8" })
    .filter((path) => statSync(`${root}/${path}`).isFile())
    .map((path) => {
      const bytes = readFileSync(`${root}/${path}`);
      const checksum = `sha256-${createHash("sha256").update(bytes).digest("hex")}`;
      return [`/${path}`, { size: bytes.length, checksum }];
    });
  const { exports } = JSON.parse(readFileSync(`${root}/deno.json`, "utf8"));
  const metadata = {
    manifest: Object.fromEntries(files),
    exports: typeof exports === "string" ? { ".": exports } : exports,
  };
  writeFileSync(`${root}_meta.json`, JSON.stringify(metadata));
  writeFileSync(
    `${packageFolder}/meta.json`,
    JSON.stringify({ latest: version, versions: { [version]: {} } }),
  );
}
