import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { abortable } from "@std/async";
import { Hono } from "hono";
import { Cluster, listen } from "../../mod.ts";
import { startEtcd } from "../../cluster/coordination/etcd/client/_harness.ts";
import { startPostgres } from "../../cluster/coordination/postgres/_harness.ts";
import { FakeApiServer, list, slice } from "../../discovery/kubernetes/_harness.ts";
import { pem, pemPath, STRANGERS, tlsClient } from "../../transport/tls/_harness.ts";
import type { Project } from "./project.ts";

/** With each runtime's command, each feature works against its server. Mutual TLS refuses strangers. */
export async function checkFeatures(
  project: Project,
  commands: readonly (readonly string[])[],
): Promise<void> {
  project.copyTestdata("features.mjs");
  const files = { ca: pemPath("ca"), cert: pemPath("node"), key: pemPath("node-key") };
  await using etcd = await startEtcd({ tls: files });
  await using postgres = await startPostgres({ tls: [files.cert, files.key] });
  const api = new FakeApiServer();
  api.onRequest = ({ query, response }) => {
    if (!query["watch"]) response.end(list(1, [slice("app", 1, ["127.0.0.1"])]));
  };
  await api.start();
  await using _ = { [Symbol.asyncDispose]: () => api.close() };
  await using member = await Cluster.join({ listen: "127.0.0.1:0", logger: false });
  const app = new Hono().route("/cluster", member.api());
  const serveApi = (port: number, onRequest?: () => void) =>
    listen({
      hostname: "127.0.0.1",
      port,
      tls: { cert: pem("node"), key: pem("node-key") },
      fetch: (request) => {
        onRequest?.();
        return app.fetch(request);
      },
    });
  const servers = {
    tls: { ca: pem("ca"), cert: pem("node"), key: pem("node-key") },
    endpoints: etcd.endpoints,
    connectionString: `${postgres.url}?sslmode=verify-full&sslrootcert=${
      encodeURIComponent(files.ca)
    }`,
    kubernetes: { apiServer: `127.0.0.1:${api.port}`, accountDir: api.accountDir },
  };
  for (const command of commands) {
    await using first = await serveApi(0);
    const SERVERS = JSON.stringify({ ...servers, api: first.addr });
    const program = project.start([...command, "features.mjs"], { SERVERS });
    const line = await program.waitFor("outcomes", () => /outcomes (.*)\n/.exec(program.out)?.[1]);
    for (const [name, outcome] of Object.entries<string>(JSON.parse(line))) {
      const label = `${name} on ${command[0]}: ${outcome}`;
      assertMatch(outcome, /^127\.0\.0\.1:\d+$/, label);
      if (name === "member" || name === "listen") await assertMutual(outcome, label);
    }
    // The client must survive the break of its watch.
    await first.close();
    const returned = Promise.withResolvers<void>();
    await using _second = await serveApi(first.port, returned.resolve);
    await abortable(returned.promise, AbortSignal.timeout(30_000)).catch(() => {
      throw new Error(`The client on ${command[0]} did not reconnect: ${program.out}`);
    });
    await program.end();
  }
}

/** On a runtime that is too old, all that opens sockets fails with `refusal`, and nothing else does. */
export async function checkRefusals(
  project: Project,
  command: readonly string[],
  refusal: string,
): Promise<void> {
  project.copyTestdata("refusals.mjs");
  const output = await project.run([...command, "refusals.mjs"]);
  const { withSockets, without } = JSON.parse(/outcomes (.*)/.exec(output)![1]!);
  for (const [name, outcome] of Object.entries<string>(withSockets)) {
    assertStringIncludes(outcome, refusal, name);
  }
  for (const [name, outcome] of Object.entries<string>(without)) {
    assertEquals(outcome, "works", name);
  }
}

async function assertMutual(addr: string, label: string): Promise<void> {
  const server = { port: Number(addr.split(":")[1]) };
  for (const [name, files] of [...Object.entries(STRANGERS), ["known", ["node"]] as const]) {
    const isServed = tlsClient(...files);
    for (const attempt of ["first", "resumed"]) {
      assertEquals(await isServed(server), name === "known", `${label}: ${name}, ${attempt}`);
    }
  }
}
