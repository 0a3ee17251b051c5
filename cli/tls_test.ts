// @ts-nocheck: test code
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { createClient } from "../cluster/client/mod.ts";
import { Cluster, ClusterError } from "../cluster/mod.ts";
import { queue } from "../cluster/services/messaging.ts";
import { elect, objects, once } from "../cluster/services/objects/mod.ts";
import { needs } from "../tests/_needs.ts";
import { exits } from "./_harness.ts";

const NAMES = { ca: "ca", cert: "node", key: "node-key" };
const secret = "s";

describe("TLS and a secret", needs("net", "read", "write", "run", "env", "sys"), () => {
  it("serve the client and the operator's commands", { timeout: 110_000 }, async () => {
    const files = Object.entries(NAMES).map(([option, name]) => [
      option,
      fileURLToPath(new URL(`../tests/testdata/tls/${name}.pem`, import.meta.url)),
    ]);
    const tls = Object.fromEntries(files.map(([option, at]) => [option, readFileSync(at, "utf8")]));
    const cwd = mkdtempSync(`${tmpdir()}/cli-tls-`);
    using _folder = { [Symbol.dispose]: () => rmSync(cwd, { recursive: true }) };
    const join = (name, options = {}) =>
      Cluster.join({
        name,
        listen: "127.0.0.1:0",
        partitions: 4,
        secret,
        tls,
        logger: false,
        ...options,
      });
    const run = async (code, { self }, ...args) => {
      const flags = [`--url=${self.addr}`, ...files.map(([name, at]) => `--${name}=${at}`)];
      const { out, err } = await exits(code, [...flags, ...args], {
        cwd,
        env: { CK_SECRET: secret },
      });
      return out + err;
    };

    await using a = await join("a");
    await using b = await join("b", { seeds: [a.self.addr] });
    const ran = Promise.withResolvers();
    for (const member of [a, b]) {
      objects(member, "room", ({ storage }) => ({ say: (line) => storage.append(line) }));
      once(member, "report", "0 0 1 1 *", () => ran.resolve(), { missed: "skip" });
    }
    await new Promise((resolve) => elect(b, "relay", resolve));

    const endpoints = [b.self.addr];
    await using client = await createClient({ endpoints, secret, tls });
    await client.store("plans").set("ada", "pro");
    await client.objects("room").get("lobby").say("hello");
    await client.queue("mail").add("welcome");
    assertEquals(await Array.fromAsync(client.store("plans").list()), [["ada", "pro"]]);
    await assertRejects(
      () => createClient({ endpoints, secret: "t", tls }),
      ClusterError,
      "secret",
    );

    const commands = [
      [0, "jobs", "report"],
      [0, "jobs run report", "Started"],
      [0, "locks", "relay"],
      [0, "stores", "plans"],
      [0, "get plans ada", "pro"],
      [0, "keys plans", "ada"],
      [0, "objects room", "lobby"],
      [0, "queues", "mail"],
      [0, "backup shop.backup", "Saved"],
      [1, "remove b", "is live"],
    ];
    await Promise.all(commands.map(async ([code, command, expected]) => {
      assertStringIncludes(await run(code, a, ...command.split(" ")), expected);
    }));
    await ran.promise;

    await using fresh = await join("fresh");
    await run(0, fresh, "restore", "shop.backup");
    assertEquals(await fresh.store("plans").get("ada"), "pro");
    assertEquals((await queue(fresh, "mail").stats()).waiting, 1);
  });
});
