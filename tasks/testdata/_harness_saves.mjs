// @ts-nocheck: test code
// For `tools:check saves`: saves a module under Vite's development server, while the member stays.
import { deepStrictEqual, ok, strictEqual } from "node:assert";
import { readFileSync, writeFileSync } from "node:fs";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { createAdapter } from "@ck/cluster/adapters/socket.io";
import { Server } from "socket.io";
import { createServer } from "vite";

const SAVES = 40;

const source = readFileSync("_harness_saved_app.mjs", "utf8");
const vite = await createServer({ logLevel: "warn", server: { middlewareMode: true, ws: false } });
const { cluster } = await vite.ssrLoadModule("/cluster.mjs");
const peer = new Server({ adapter: createAdapter(cluster) });
let app;
for (let version = 1; version <= SAVES; version++) {
  const earlier = app?.listeners ?? [];
  await sleep(600); // as between two saves
  writeFileSync("_harness_saved_app.mjs", source.replace("VERSION = 0", `VERSION = ${version}`));
  while ((app = await vite.ssrLoadModule("/_harness_saved_app.mjs")).VERSION !== version) await sleep(20);
  for (const [name, result] of Object.entries(await app.use())) {
    strictEqual(`${name} ${result}`, `${name} ${version}`);
  }
  deepStrictEqual(await peer.serverSideEmitWithAck("version"), [version]);
  ok(earlier.every(({ closing }) => closing), "an earlier worker or listener still runs");
}
console.log("it works");
process.exit();
