// A web server with a bare Cluster.join(). With DRAIN set, it finishes its requests on SIGTERM.
import workers from "node:cluster";
import { createServer } from "node:http";
import process from "node:process";
import { Cluster, gossip } from "../../../mod.ts";
import { exclusive, objects, once } from "../../../services/objects/mod.ts";
import { testTls } from "../../../http/_harness.ts";

const { DRAIN, ERROR, GOSSIP, JOB, THREAD, TLS, WORKERS } = process.env;
const say = (line: object) => console.log(JSON.stringify(line));

if (WORKERS && workers.isPrimary) {
  for (let i = 0; i < Number(WORKERS); i++) workers.fork();
  process.stdin.on("data", () => workers.fork());
} else {
  const warn = (message: string) => say({ warning: message, pid: process.pid });
  const cluster = await Cluster.join({
    partitions: 8,
    drainTimeoutMs: 100_000,
    logger: { debug() {}, info() {}, warn, error: warn },
    ...(GOSSIP && { coordination: gossip() }),
    ...(THREAD && { thread: true }),
    ...(TLS && { tls: testTls() }),
  });
  if (ERROR === "thrown") throw new Error("a mistake in the program");
  if (ERROR === "handled") {
    // On Deno, the member sees the error before this listener does.
    addEventListener("unhandledrejection", (event) => event.preventDefault());
    void Promise.reject(new Error("a handled mistake"));
  }
  if (JOB) await once(cluster, "report", "@yearly", () => {}).stats();
  const echoes = GOSSIP ? undefined : objects(cluster, "echo", () => ({ echo: (n: number) => n }));
  const count = async () => {
    const { value } = await cluster.store<number>("visits").increment("all");
    return await exclusive(cluster, "lock", () => echoes!.get("one").echo(value));
  };
  const server = createServer(async (request, response) => {
    response.setHeader("connection", "close");
    if (request.url === "/count") return response.end(await count().then(String, String));
    if (request.url === "/counts") {
      const counters = cluster.store<number>("counters");
      const all = Array.from({ length: 40 }, (_, index) => counters.increment(`key${index}`));
      return response.end(JSON.stringify((await Promise.all(all)).map(({ value }) => value)));
    }
    if (request.url === "/slow") {
      response.flushHeaders();
      for await (const _ of request); // until the test ends the body
      return response.end(await count().then(String, String));
    }
    const { config, health, members, partitions } = cluster;
    const live = members.filter(({ live }) => live).map(({ addr }) => addr);
    const holders = partitions.flatMap(({ replicas }) => replicas.map(({ addr }) => addr));
    response.end(
      JSON.stringify({ config, ready: health.ready, reasons: health.reasons, live, holders }),
    );
  });
  server.listen({ port: 0, host: "127.0.0.1", exclusive: true }, () => {
    const { port } = server.address() as { port: number };
    say({ url: `http://127.0.0.1:${port}`, addr: cluster.self.addr, pid: process.pid });
  });
  const drain = () =>
    server.close(async () => {
      if (THREAD) await cluster.api().request("/ready"); // no socket keeps the process alive meanwhile
      if (DRAIN !== "idle") say({ last: await count().catch(String) });
      if (DRAIN === "close") await cluster.close();
    });
  if (DRAIN === "close" && "Deno" in globalThis) Deno.addSignalListener("SIGTERM", drain);
  else if (DRAIN === "exit") process.once("SIGTERM", () => process.exit());
  else if (DRAIN) process.once("SIGTERM", drain);
}
