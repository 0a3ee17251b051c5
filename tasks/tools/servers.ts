/**
 * Checks that run the manual's servers: by `up`, pm2, Next.js and Nitro.
 *
 * @module
 */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { readFileSync, rmSync } from "node:fs";
import process from "node:process";
import { freePorts } from "../../tests/_free_ports.ts";
import { runtime } from "../runtimes.ts";
import { codeBlock, type Project, until } from "./project.ts";
import { withThread } from "./thread.ts";
import type { Program } from "../../tests/support/program.ts";

/** The body of a successful response. */
export async function get(port: number, path = "/"): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${port}${path}`, {
    headers: { connection: "close" },
    signal: AbortSignal.timeout(60_000),
  });
  const text = await response.text();
  assert(response.ok, text);
  return text;
}

/** The tutorial's server counts through a crash and Ctrl-C under `up`, and in two terminals, on each runtime. */
export async function tutorial(project: Project): Promise<void> {
  project.write("app.mts", codeBlock("getting-started.md", "Cluster.join"));
  let visits = 0;
  for (const runs of [[Deno.execPath(), "run", "-A"], [await runtime("bun")], ["node"]]) {
    const bin = "node_modules/@ck/cluster/cli/bin.mjs";
    const up = project.start([...runs, bin, "up", "app.mts", "--port=0", "--json"]);
    await until(() => /^{.*\n/m.test(up.output));
    const [a, b, c] = JSON.parse(/^{.*/m.exec(up.output)![0]).members;
    await until(() => up.output.match(/^[abc] \| ready/gm)?.length === 3);
    assertEquals(await get(c.port, "/home"), `visit ${++visits}, served by c\n`);
    process.kill(c.pid, "SIGKILL");
    assertEquals(await get(a.port, "/home"), `visit ${++visits}, served by a\n`);
    assertEquals(await get(b.port, "/home"), `visit ${++visits}, served by b\n`);
    const sinceMs = performance.now();
    up.signal("SIGINT"); // as Ctrl-C does
    assertEquals((await up.ended).code, 0);
    assert(performance.now() - sinceMs < 2_000);

    const copies: Program[] = [];
    for (const [at, port] of (await freePorts(2)).entries()) {
      copies.push(project.start([...runs, "app.mts"], { PORT: String(port) }));
      await until(() => copies[at]!.output.includes("ready"));
      assertMatch(await get(port, "/home"), new RegExp(`^visit ${at + 1},`));
    }
    for (const { pid } of copies) process.kill(pid, "SIGKILL");
    await Promise.all(copies.map(({ ended }) => ended));
  }
}

/** `pm2 reload` under load loses no request and no write, with free ports and with fixed ones. */
export async function pm2(project: Project): Promise<void> {
  project.copy("guides/one-machine.md", "server.mjs", "ecosystem.config.cjs");
  const [port, ...ports] = await freePorts(4);
  const server = codeBlock("guides/one-machine.md", "// server.mjs").replace(
    "process.env.PORT",
    String(port),
  );
  const seeds = JSON.stringify(ports.map((one) => `127.0.0.1:${one}`));
  const fixed =
    `Cluster.join({ seeds: ${seeds}, listen: ${seeds}[process.env.NODE_APP_INSTANCE] })`;
  try {
    for (const join of ["Cluster.join()", fixed]) {
      project.write("server.mjs", server.replace("Cluster.join()", join));
      await project.run(["pm2", "start", "ecosystem.config.cjs"]);
      const workers = async () =>
        JSON.parse(await project.run(["pm2", "jlist"])) as { pid: number }[];
      let visits = 0;
      const visit = async () => {
        const [, count, member] = /visit (\d+), served by (.*)/.exec(await get(port!))!;
        assertEquals(Number(count), ++visits);
        return member;
      };
      const allServe = async () =>
        new Set([await visit(), await visit(), await visit()]).size === 3;
      await until(allServe);
      const before = (await workers()).map(({ pid }) => pid);
      const reload = project.start(["pm2", "reload", "ecosystem.config.cjs"]);
      let isReloading = true;
      void reload.ended.finally(() => isReloading = false);
      while (isReloading) await visit();
      assertEquals((await reload.ended).code, 0);
      await until(allServe);
      await visit();
      assert((await workers()).every(({ pid }) => !before.includes(pid)));
      await project.run(["pm2", "delete", "all"]);
    }
  } catch (error) {
    console.log(await project.run(["pm2", "logs", "--nostream"]));
    throw error;
  } finally {
    await project.run(["pm2", "kill"]);
  }
}

/** The recipe survives an edit in `next dev`, builds without `ws`, and hands off in `next start`. */
export async function next(project: Project, hasThread = false): Promise<void> {
  const route = "app/visits/route.ts";
  project.copy("guides/nextjs.md", "lib/cluster.ts", "lib/startup.ts", "instrumentation.ts", route);
  if (hasThread) {
    project.copy("operating/thread.md", "next.config.mjs");
    project.write(
      "lib/cluster.ts",
      withThread(readFileSync(`${project.folder}/lib/cluster.ts`, "utf8")),
    );
  }
  const [first, second] = await freePorts(2) as [number, number];
  const visit = async (port: number) => JSON.parse(await get(port, "/visits"));
  const start = async (command: string, port: number, env = {}) => {
    const server = project.start(["next", command, "-H", "127.0.0.1", "-p", String(port)], env);
    await until(() => /Ready/.test(server.output));
    return server;
  };

  const dev = await start("dev", first);
  assertEquals(await visit(first), { visits: 1, members: 1 });
  const source = readFileSync(`${project.folder}/${route}`, "utf8");
  project.write(route, source.replace("visits: value", "edited: true, visits: value"));
  await until(async () => (await visit(first)).edited && /writes the report/.test(dev.output));
  assert((await visit(first)).visits > 2, "the member outlives the edit");
  dev.signal("SIGINT");
  await dev.ended;
  assert(!/replacing|Module not found|Error/.test(dev.output), dev.output);

  project.write(route, source);
  for (const flags of [["--webpack"], []]) {
    const built = await project.run(["next", "build", ...flags]);
    assert(!/writes the report/.test(built), built);
    const env = { NEXT_MANUAL_SIG_HANDLE: "1" };
    const a = await start("start", first, env);
    assertEquals(await visit(first), { visits: 1, members: 1 });
    const b = await start("start", second, env);
    assertEquals(await visit(second), { visits: 2, members: 2 });
    process.kill(a.pid, "SIGTERM");
    assertEquals((await visit(first)).visits, 3);
    assertEquals((await a.ended).code, 0);
    assertEquals(await visit(second), { visits: 4, members: 1 });
    await until(() => /writes the report/.test(b.output));
    b.signal("SIGKILL");
    await b.ended;
    const runs = (a.output + b.output).match(/report of .*/g)!;
    assertEquals(new Set(runs).size, runs.length);
  }
}

/** Two copies of a Nitro build share a storage, whose first call is made while `join()` is pending. */
export async function nitro(project: Project): Promise<void> {
  project.copy("guides/adapters.md", "plugins/cluster.ts");
  project.write(
    "plugins/write.ts",
    `export default defineNitroPlugin(() => {
      useStorage("drafts").setItem(process.env.PORT, "a draft").then(() => console.log("written"));
    });`,
  );
  project.write(
    "routes/index.ts",
    `export default defineEventHandler(() => useStorage("drafts").getKeys());`,
  );
  await project.run(["nitro", "build"]);
  rmSync(`${project.folder}/node_modules`, { recursive: true }); // the output must be complete

  const ports = await freePorts(2);
  const copies: Program[] = [];
  for (const port of ports) {
    const env = { HOST: "127.0.0.1", PORT: String(port) };
    const copy = project.start(["node", ".output/server/index.mjs"], env);
    copies.push(copy);
    await until(() => copy.output.includes("written"));
  }
  for (const [at, { pid, ended }] of copies.entries()) {
    assertEquals(JSON.parse(await get(ports[at]!)).sort(), ports.map(String).sort());
    process.kill(pid, "SIGTERM");
    assertEquals((await ended).code, 0);
  }
}
