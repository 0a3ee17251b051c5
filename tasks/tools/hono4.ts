/**
 * The check of the oldest Hono that the npm package accepts as its peer.
 *
 * @module
 */
import manifest from "../../package.json" with { type: "json" };
import { assertEquals } from "@std/assert";
import { runtime } from "../runtimes.ts";
import type { Project } from "./project.ts";

/** The start of the peer's range. */
export const OLDEST_HONO: string = `hono@${/4[\d.]+/.exec(manifest.peerDependencies.hono)![0]}`;

const PROGRAM = `
import { Cluster, listen } from "@ck/cluster";
import { Hono } from "hono";
async function main() {
  for (const thread of [false, true]) {
    const cluster = await Cluster.join({ listen: "127.0.0.1:0", logger: false, thread });
    const app = new Hono().route("/cluster", cluster.api()).route("/", cluster.metricsRoutes())
      .get("/cluster/own", (c) => c.text("ours", 404));
    const server = await listen({ fetch: app.fetch });
    const seen: string[] = [];
    for (const path of ["/cluster/ready", "/cluster/", "/metrics", "/cluster/own", "/cluster/none"]) {
      const response = await fetch("http://" + server.addr + path, { headers: { accept: "text/html" } });
      seen.push(response.status + (await response.text()).slice(0, 1));
    }
    console.log(seen.join(" "));
    await server.close();
    await cluster.close();
  }
}
main();
`;

/** The package shares the application's Hono 4, and its routes mount there, also in the CommonJS build. */
export async function hono4(project: Project): Promise<void> {
  const copies = await project.run(["npm", "ls", "--parseable", "--long", "hono"]);
  assertEquals(copies.trim().split("\n").map((line) => line.split(":")[1]), [OLDEST_HONO]);
  for (const file of ["app.mts", "app.cts"]) project.write(file, PROGRAM);
  const flags = ["--strict", "--skipLibCheck", "--module", "nodenext"];
  await project.run(["tsc", ...flags, "app.mts", "app.cts"]);
  for (
    const command of [
      ["node", "app.mjs"],
      ["node", "app.cjs"],
      [await runtime("bun"), "app.mjs"],
      [Deno.execPath(), "run", "-A", "app.mjs"],
    ]
  ) {
    const expected = "200{ 200< 200# 404o 404{\n".repeat(2);
    const { code, out, output } = await project.start(command).ended;
    assertEquals([code, out], [0, expected], `${command.join(" ")}:\n${output}`);
  }
}
