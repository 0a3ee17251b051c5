// @ts-nocheck: test code
// Members mounted in six servers with default options, one process each.
import { execFile } from "node:child_process";
import process from "node:process";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { createClient } from "../../cluster/client/mod.ts";
import { Cluster, raft } from "../../mod.ts";
import { freePorts } from "../_free_ports.ts";
import { needs } from "../_needs.ts";
import { eventually, Program } from "../support/program.ts";

const pathOf = (path) => fileURLToPath(new URL(path, import.meta.url));
/** More than one upload carries. */
const BYTES = 600_000;
const OPTIONS = { secret: "a secret of the embedding test", partitions: 12 };
/** Long enough for a loaded machine. */
const LEASE_MS = 15_000;
const SERVERS = {
  "deno-api": () => ["deno", "run", "-A"],
  "deno-export": (port) => ["deno", "serve", "-A", "--host=127.0.0.1", `--port=${port}`],
  "bun-api": () => ["bun"],
  "bun-export": () => ["bun"],
  "node-server": () => ["node"],
  express: () => ["node"],
};

async function withServers(kind, test) {
  const { runtime } = await import("../../tasks/runtimes.ts");
  const names = Object.keys(SERVERS);
  const ports = await freePorts(names.length);
  const peers = Object.fromEntries(names.map((name, i) => [name, `127.0.0.1:${ports[i]}`]));
  const servers = [];
  try {
    for (const [i, name] of names.entries()) {
      const [command, ...flags] = SERVERS[name](ports[i]);
      const addr = peers[name];
      const env = {
        ...process.env,
        PORT: String(ports[i]),
        MEMBER: JSON.stringify({ kind, name, addr, peers, options: OPTIONS, leaseMs: LEASE_MS }),
        NO_COLOR: "1",
        NODE_COMPILE_CACHE: pathOf("../../.runtimes/compile-cache"),
      };
      const args = [...flags, pathOf("_harness_server.ts")];
      servers.push({
        name,
        addr,
        program: new Program([await runtime(command), ...args], { env }),
      });
    }
    for (const server of servers) await eventually(`${server.name} is up`, () => get(server, "up"));
    await Promise.all(servers.map((server) => get(server, "start")));
    await test(servers);
  } catch (error) {
    for (const { name, program } of servers) console.log(`${name} printed:\n${program.output}`);
    throw error;
  } finally {
    await Promise.all(servers.map(({ program }) => program.end()));
  }
}

async function get({ name, addr }, path) {
  const response = await fetch(`http://${addr}/${path}`, { signal: AbortSignal.timeout(90_000) });
  assert(response.ok, `${name} responded to ${path} with ${response.status}`);
  return await response.json();
}

async function allRead(servers, expected) {
  for (const server of servers) {
    await eventually(
      `${server.name} reads ${expected}`,
      async () => await get(server, "read") === expected,
    );
  }
}

async function allWrite(servers) {
  await allRead(servers, 0);
  for (const server of servers) await get(server, `add/${BYTES}`);
  await allRead(servers, servers.length * BYTES);
}

/** One at a time, so that the peers' connections are still open. */
async function shutDown(servers) {
  for (const { name, program } of servers) {
    await program.end("SIGTERM");
    assertStringIncludes(program.output, "shut down with 0", name);
  }
}

async function cli({ addr }, ...words) {
  const args = ["run", "-A", pathOf("../../cli/mod.ts"), ...words, `--url=${addr}`];
  const env = { ...process.env, CK_SECRET: OPTIONS.secret };
  return (await promisify(execFile)(process.execPath, args, { env })).stdout;
}

const onDeno = "Deno" in globalThis
  ? needs("posix", "net", "read", "write", "run", "env", "sys")
  : { skip: "it starts all runtimes from Deno" };

describe("members in a mix of default servers", onDeno, () => {
  it("gossip as Nodes, and shut down", () =>
    withServers("Node", async (servers) => {
      await allRead(servers, servers.length);
      await shutDown(servers);
    }));

  it("commit as RaftNodes, and shut down", () =>
    withServers("RaftNode", async (servers) => {
      await allWrite(servers);
      await shutDown(servers.toReversed());
    }));

  it("serve clients as a Cluster, and hand off their data to a member from join()", () =>
    withServers("Cluster", async (servers) => {
      await allWrite(servers);
      for (const server of servers) {
        await using client = await createClient({
          endpoints: [server.addr],
          secret: OPTIONS.secret,
        });
        assertEquals((await client.store("blobs").get(server.name)).length, BYTES);
        await eventually(`a request is forwarded to ${server.name}`, async () => {
          const key = Array.from({ length: 200 }, (_, i) => `k${i}`)
            .find((key) => client.leader(key)?.name === server.name);
          const other = servers.find((one) => one !== server);
          return await get(other, `leader/${key}`) === server.name;
        });
      }

      const [, denoServe, bun, , , express] = servers;
      await using joined = await Cluster.join({
        ...OPTIONS,
        coordination: raft({ leaseMs: LEASE_MS }),
        listen: "127.0.0.1:0",
        seeds: [express.addr],
      });
      assertStringIncludes(await cli(express, "status", "--wait"), "is healthy");
      for (const server of [bun, express]) {
        assertStringIncludes(await cli(server, "keys", "blobs"), "deno-export");
      }

      await get(denoServe, "close"); // it closes its port on SIGTERM, before a handoff
      await shutDown(servers);
      const entries = await Array.fromAsync(joined.store("blobs").list());
      assertEquals(entries.map(([, { length }]) => length), servers.map(() => BYTES));
    }));
});
