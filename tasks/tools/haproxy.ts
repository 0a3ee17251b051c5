/**
 * Rolling restarts of the README's application behind Debian's HAProxy, with the manual's settings.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { setTimeout as sleep } from "node:timers/promises";
import { freePorts } from "../../tests/_free_ports.ts";
import { runtime, type RuntimeName, RUNTIMES } from "../runtimes.ts";
import { codeBlock, type Project, until } from "./project.ts";

const VISITORS = 8;
const ORDERS_IN_PROGRESS = 6;
/** The README's handler is too quick to be running when a member has handed off. */
const ORDER_ROUTE = `app.post("/order", async (c) => {
  await c.req.text();
  await new Promise((resolve) => setTimeout(resolve, 4_000));
  const { value } = await visits.increment("home");
  return c.text(\`visit \${value}, served by \${cluster.self.name}\\n\`);
});
`;

/** Runs the application unchanged on each runtime, then on all three with slow orders. */
export async function haproxy(project: Project): Promise<void> {
  const application = codeBlock("../README.md", "Cluster.join");
  project.write("app.mts", application);
  for (const name of RUNTIMES) await rollOut(project, [name, name, name], 0);
  project.write("app.mts", application.replace("await listen(", `${ORDER_ROUTE}$&`));
  await rollOut(project, RUNTIMES, ORDERS_IN_PROGRESS);
}

async function rollOut(
  project: Project,
  runtimes: readonly RuntimeName[],
  orders: number,
): Promise<void> {
  const [front, ...ports] = await freePorts(7);
  const memberPorts = ports.slice(3);
  const start = async (at: number, name: string) => {
    const flags = runtimes[at] === "deno" ? ["run", "-A"] : [];
    return project.start([await runtime(runtimes[at]!), ...flags, "app.mts"], {
      PORT: String(ports[at]),
      CK_MEMBER: name,
      CK_LISTEN: `127.0.0.1:${memberPorts[at]}`,
      CK_SEEDS: memberPorts.map((port) => `127.0.0.1:${port}`).join(),
      CK_SECRET: "the secret of this rolling restart",
    });
  };
  const backend = codeBlock("operating/production.md", "httpchk").replaceAll(
    /10\.0\.0\.(\d):3000 check port 7946/g,
    (_, number) => `127.0.0.1:${ports[number - 1]} check port ${memberPorts[number - 1]}`,
  );
  project.write(
    "haproxy.cfg",
    `defaults
  mode http
  timeout connect 5s
  timeout client 60s
  timeout server 60s
frontend public
  bind 127.0.0.1:${front}
  default_backend app
${backend}`,
  );
  const copies = await Promise.all(runtimes.map((_, at) => start(at, `old-${at}`)));
  await Promise.all(
    ports.slice(0, 3).map((port) =>
      until(async () => (await fetch(`http://127.0.0.1:${port}/none`)).text())
    ),
  );
  const proxy = project.start(["/usr/sbin/haproxy", "-db", "-f", "haproxy.cfg"]);
  await until(async () => /404/.test(await (await fetch(`http://127.0.0.1:${front}/none`)).text()));

  const counts: number[] = [];
  const failures: string[] = [];
  const servers = new Set<string>();
  let isDone = false;
  const repeat = async (path: string, init: RequestInit, delayMs: number) => {
    for (await sleep(delayMs); !isDone; await sleep(5)) {
      const text = await fetch(`http://127.0.0.1:${front}${path}`, init)
        .then(async (response) => `${response.status} ${await response.text()}`).catch(String);
      const [, count, server] = /^200 visit (\d+), served by (.*)\n$/.exec(text) ?? [];
      if (server === undefined) failures.push(text);
      else counts.push(Number(count));
      servers.add(`${path} ${server}`);
    }
  };
  const load = [
    ...Array.from(
      { length: VISITORS },
      (_, at) => repeat("/", at % 2 === 0 ? {} : { headers: { connection: "close" } }, 0),
    ),
    ...Array.from(
      { length: orders },
      (_, at) => repeat("/order", { method: "POST", body: "a book" }, at * 500),
    ),
  ];
  try {
    for (const at of runtimes.keys()) {
      await until(() => servers.has(`${orders > 0 ? "/order" : "/"} old-${at}`));
      await copies[at]!.end("SIGTERM", 30_000);
      assertEquals(copies[at]!.code, "SIGTERM", copies[at]!.output);
      copies.push(await start(at, `new-${at}`));
      await until(() => servers.has(`/ new-${at}`) || !copies.at(-1)!.running);
      assertEquals(copies.at(-1)!.code, undefined, "the new copy has ended");
    }
  } catch (error) {
    failures.unshift(String(error));
  } finally {
    isDone = true;
    await Promise.all(load);
    await Promise.all([proxy, ...copies].map((program) => program.end()));
  }
  const logs = [proxy, ...copies].map(({ output }) => output.slice(-2_000)).join("\n");
  assertEquals(failures.slice(0, 10), [], `${failures.length} failures:\n${logs}`);
  const miscounted = counts.toSorted((a, b) => a - b).findIndex((count, at) => count !== at + 1);
  assertEquals(miscounted, -1, `a visit was lost or counted twice:\n${logs}`);
  console.log(`       ${runtimes.join(", ")}: ${counts.length} requests, none failed`);
}
