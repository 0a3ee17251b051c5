// @ts-nocheck: test code
// The guide's shutdown recipe, on one member for each runtime.
import { readFileSync } from "node:fs";
import { get } from "node:http";
import process from "node:process";
import { text } from "node:stream/consumers";
import { describe, it } from "node:test";
import { assertEquals } from "@std/assert";
import { freePorts } from "../_free_ports.ts";
import { root } from "../_harness_manual.ts";
import { needs } from "../_needs.ts";
import { eventually, Program } from "../support/program.ts";

const SERVERS = {
  deno: ["Deno.serve(", "eval"],
  bun: ["Bun.serve(", "-e"],
  node: ["server.prependListener(", "--conditions=source", "-e"],
};
const SERVER_LINES = /^(import { serve|const server)[^]*?const stopServer = (.*;|[^]*?^};)$/m;

/** `/held` waits for its turn of a line on stdin, then writes to all partitions. */
const ROUTES = `
import { raft } from "@ck/cluster";
import { createInterface } from "node:readline";
const held = [];
createInterface(process.stdin).on("line", () => held.shift()());
app.route("/cluster", cluster.api());
app.get("/held/:name", async (c) => {
  await new Promise((resolve) => (held.push(resolve), console.log("holds", c.req.param("name"))));
  const counts = await Promise.all([..."abcdefgh"].map((key) => cluster.store("n").increment(key)));
  return c.text([...new Set(counts.map(({ value }) => value))].join());
});
`;

function programFor(marker, port, ports) {
  const blocks = readFileSync(new URL("../../docs/guides/embedding.md", import.meta.url), "utf8")
    .split(/^```.*\n/m).filter((_, i) => i % 2 === 1);
  const [server] = blocks.find((block) => block.includes(marker)).match(SERVER_LINES);
  return blocks[0].replace(SERVER_LINES, ROUTES + server)
    .replaceAll("3000", port)
    .replace(/start\(\[.*\]/, `start(${JSON.stringify(ports.map((one) => `127.0.0.1:${one}`))}`)
    .replace(
      "new Cluster({",
      "$& partitions: 3, drainTimeoutMs: 200_000, coordination: raft({ leaseMs: 15_000 }),",
    )
    .replace("async drain(member) {", '$& console.log("drains");') + 'console.log("started");';
}

const request = (port, path) =>
  new Promise((resolve, reject) =>
    get({ host: "127.0.0.1", port, path, agent: false }, resolve).on("error", reject)
  );

const onDeno = "Deno" in globalThis
  ? needs("posix", "net", "read", "write", "run", "env", "sys")
  : { skip: "it starts all runtimes from Deno" };

describe("the guide's shutdown recipe", onDeno, () => {
  it("fails no request from before or during the drain, on each runtime", async () => {
    const { runtime } = await import("../../tasks/runtimes.ts");
    const names = [...Object.keys(SERVERS), "bun"]; // the last one has no peers
    const ports = await freePorts(names.length);
    const env = { ...process.env, CK_SECRET: "the long secret of the shutdown test" };
    const programs = [];
    try {
      for (const [i, name] of names.entries()) {
        const [marker, ...flags] = SERVERS[name];
        const command = [await runtime(name), ...flags, programFor(marker, ports[i], ports)];
        programs.push(new Program(command, { cwd: root, env }));
      }
      for (const program of programs) await program.writes("out", "started");
      for (const [i, program] of programs.entries()) {
        const body = (path) => request(ports[i], path).then(text).catch(({ code }) => code);
        const events = text(await request(ports[i], "/cluster/v1/events")).catch(() => {});
        const early = body("/held/early");
        await program.writes("out", "holds early");
        program.signal("SIGTERM");
        await program.writes("out", "drains");
        const late = body("/held/late");
        await program.writes("out", "holds late");
        program.stdin.write("\n");
        assertEquals(await early, `${2 * i + 1}`, names[i]);
        await eventually("the port closes", async () => await body("/") === "ECONNREFUSED");
        await events;
        program.stdin.end("\n");
        assertEquals(await late, `${2 * i + 2}`, names[i]);
        assertEquals((await program.endWithin(90_000)).code, 0, names[i]);
      }
    } catch (error) {
      for (const program of programs) console.log(program.output);
      throw error;
    } finally {
      await Promise.all(programs.map((program) => program.end()));
    }
  });
});
