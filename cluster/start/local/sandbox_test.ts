// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import process from "node:process";
import { describe, it } from "node:test";
import { needs } from "../../../tests/_needs.ts";
import { Cluster } from "../../mod.ts";
import { isSandbox } from "./sandbox.ts";

const SANDBOXES = [
  "/app/node_modules/bullmq/dist/cjs/classes/main.js",
  "C:\\app\\node_modules\\bullmq\\dist\\esm\\classes\\main-worker.js",
  "/cache/deno/npm/registry.example.com/bullmq/6.9.0/dist/cjs/classes/main.js",
  "/cache/bun/bullmq@6.9.0@@@1/dist/cjs/classes/main.js",
];

describe("a sandboxed processor of BullMQ", () => {
  it("is recognized by its entry file", () => {
    const files = [...SANDBOXES, "", "/bullmq/dist/main.js", "/app/dist/cjs/classes/main.js"];
    assertEquals(files.filter(isSandbox), SANDBOXES);
  });

  it("may join a cluster, but not bootstrap one", needs("net", "env", "sys"), async () => {
    const options = { listen: "127.0.0.1:0", partitions: 1, logger: false };
    await using application = await Cluster.join(options);
    const { argv } = process, seeds = [application.self.addr];
    using _restore = { [Symbol.dispose]: () => process.argv = argv };
    process.argv = [argv[0], SANDBOXES[0]];
    for (const own of [{}, { seeds, listen: seeds[0] }]) {
      await assertRejects(() => Cluster.join({ ...options, ...own }), Error, "use createClient()");
    }
    await using sandbox = await Cluster.join({ ...options, seeds });
    assertEquals(sandbox.members.length, 2);
  });
});
