// @ts-nocheck: test code
import { assertEquals, assertLessOrEqual, assertNotStrictEquals, assertThrows } from "@std/assert";
import { cp, mkdtemp, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { after, before, describe, it } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";
import { Cluster, ClusterError } from "../../../mod.ts";
import { Client, HANDSHAKE } from "../../../../sim/objects/client.ts";
import { needs } from "../../../../tests/_needs.ts";
import { listen } from "../../../../transport/server/listen.ts";
import { elapse, Members, SLOW } from "../../jobs/api/_harness.ts";
import * as first from "../mod.ts";
import { assertFails, TestCluster } from "./_harness.ts";
import { rawRequest, readUntil } from "./_harness_servers.ts";

const ROOT = fileURLToPath(new URL("../../../../", import.meta.url));
const MODULES = "cluster dashboard kit metrics shard transport".split(" ");

describe(
  "a Cluster from another copy of the package",
  needs("net", "read", "write", "env", "sys"),
  () => {
    let dir: string;
    let second: typeof first;
    before(async () => {
      dir = await mkdtemp(join(tmpdir(), "second-copy-"));
      const filter = (path: string) => !/_test\.ts|testdata/.test(basename(path));
      for (const name of MODULES) {
        await cp(join(ROOT, name), join(dir, name), { recursive: true, filter });
      }
      // Deno needs none, and on Windows only a junction needs no privilege.
      if (!("Deno" in globalThis)) {
        await symlink(join(ROOT, "node_modules"), join(dir, "node_modules"), "junction");
      }
      await writeFile(join(dir, "package.json"), '{ "type": "module" }');
      second = await import(pathToFileURL(join(dir, "cluster/services/objects/mod.ts")).href);
      assertNotStrictEquals(second.objects, first.objects);
    }, SLOW);
    after(() => rm(dir, { recursive: true }));

    it("serves a call from one copy's object to the other's during a handoff", SLOW, async () => {
      const env = await new TestCluster(() => ({})).start();
      const [outer] = env.members.map(({ cluster, name, sleep }) => {
        const inner = second.objects(cluster, "inner", () => ({ where: () => name })).get("k");
        return first.objects(cluster, "outer", () => ({
          relay: () => sleep(200).then(() => inner.where()),
        })).get("k");
      });
      const call = outer!.relay();
      await env.advance(50);
      const { nowMs } = env;
      assertEquals((await Promise.all([call, env.move(env.third)]))[0], env.owner.name);
      assertLessOrEqual(env.nowMs - nowMs, 1_000);
    });

    it("accepts sockets, and never reports a handler that ran as not-done", SLOW, async () => {
      const env = await new TestCluster(() => ({})).start(1);
      const object = second.objects(env.owner.cluster, "other", () => ({
        open: (socket) => socket.send("hello"),
      })).get("k");
      assertEquals((await new Client().connect(object)).received, ["hello"]);

      const members = await Members.of("a");
      const { fail } = second.objects(members.all[0]!, "failing", () => ({
        fail: () => Promise.reject(new ClusterError("noOwner", "nested")),
      })).get("k");
      const { reason, outcome } = await members.finish(fail().catch((error) => error));
      assertEquals([reason, outcome], ["noOwner", "unknown"]);
    });

    it("reports an owner without objects as unknownKind", SLOW, async () => {
      const members = await Members.of("ab");
      const [, gateway] = members.around("k");
      second.objects(gateway, "creates the host", () => ({}));
      const { run } = first.objects(gateway, "thing", () => ({ run() {} })).get("k");
      await assertFails(members.finish(run()), "unknownKind", "not-done");
    });

    it("upgrades on the other copy's listen(), with the headers of middleware", SLOW, async () => {
      await using cluster = await Cluster.join({ listen: "127.0.0.1:0", logger: false });
      const room = second.objects(cluster, "room", () => ({ open() {} })).get("k");
      await using server = await listen({
        async fetch(request, env) {
          const response = await room.fetch(request, env);
          response.headers.set("set-cookie", "visit=1");
          return response;
        },
      });
      const head = await readUntil(rawRequest(`http://${server.addr}/`, HANDSHAKE), "\r\n\r\n");
      assertEquals([head.slice(9, 12), head.includes("visit=1")], ["101", true]);
    });

    it(
      "shares locks and job names between the copies, and rejects jobs after close()",
      SLOW,
      async () => {
        const members = await Members.of("ab");
        const [, cluster] = members.around("x");
        const steps: number[] = [];
        await members.finish(
          Promise.all(
            [first, second].map(({ exclusive }, index) =>
              exclusive(cluster, "x", async () => {
                steps.push(index);
                await elapse(cluster, 100);
                steps.push(index);
              })
            ),
          ),
        );
        assertEquals(steps, [0, 0, 1, 1]);
        await members.finish(new Promise((ran) => second.once(cluster, "x", "* * * * * *", ran)));
        await members.finish(new Promise((ran) => second.elect(cluster, "x", ran)));
        assertThrows(() => first.elect(cluster, "x", () => {}), Error, "already");
        await members.finish(cluster.close());
        assertThrows(() => second.elect(cluster, "y", () => {}), Error, "stopped");
      },
    );
  },
);
