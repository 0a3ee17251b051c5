// @ts-nocheck: test code
import { assert, assertEquals, assertThrows } from "@std/assert";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { Hono } from "hono";
import { after, before, describe, it } from "node:test";
import { setTimeout } from "node:timers/promises";
import { queue } from "../../messaging.ts";
import { EMPTY, gated } from "../api/_harness.ts";
import { Cluster } from "../../../../mod.ts";
import { needs } from "../../../../tests/_needs.ts";
import { thisRuntime } from "../../../../tests/support/program.ts";
import { startRemote } from "../../../../tests/support/remote.ts";
import { freePorts } from "../../../../tests/_free_ports.ts";
import { defaultServer } from "../../../../transport/http1/_harness.ts";
import { createClient, StoppedError } from "../../../client/mod.ts";

const SLOW = { timeout: 180_000 };
const NEVER = { stalledAfterMs: 3_600_000 };
const secret = "correct horse battery staple";
const join = (seeds = []) =>
  Cluster.join({ listen: "127.0.0.1:0", partitions: 2, logger: false, secret, seeds });
const startWorker = () =>
  startRemote(thisRuntime(), new URL("./_harness_worker.ts", import.meta.url));

async function until(holds) {
  for (let i = 0; !await holds(); i++) {
    assert(i < 3_000, `never: ${holds}`);
    await setTimeout(20);
  }
}

describe(
  "queue workers in real processes",
  needs("net", "env", "sys", "run", "read", "write"),
  () => {
    let folder;
    before(() => void (folder = mkdtempSync(`${tmpdir()}/workers-`)));
    after(() => rmSync(folder, { recursive: true }));

    /** Starts a task that has one attempt. Returns the function that lets it succeed. */
    async function started(tasks, blocks = false) {
      const file = `${folder}/${crypto.randomUUID()}`;
      await tasks.add({ file, blocks }, { attempts: 1 });
      await until(() => existsSync(file));
      return () => rmSync(file);
    }

    async function ended(tasks) {
      await until(async () => (await tasks.stats()).active === 0);
      return await tasks.stats();
    }

    it(
      "a client keeps its task while the members are replaced, and loses one when it is killed",
      SLOW,
      async () => {
        await using old = await join();
        await using child = startWorker();
        await child.call("client", old.self.addr, secret, {
          q: {},
          short: { stalledAfterMs: 1_500 },
        });
        const finish = await started(queue(old, "q"));
        await using next = await join([old.self.addr]);
        await until(() => next.partitions.every(({ replicas }) => replicas.length === 2));
        await old.leave();
        finish();
        assertEquals(await ended(queue(next, "q")), EMPTY);
        await started(queue(next, "short"));
        await child.end();
        assertEquals(await ended(queue(next, "short")), { ...EMPTY, failed: 1 });
      },
    );

    it(
      "a member keeps a task that blocks beyond its session, and loses one when it is killed",
      SLOW,
      async () => {
        await using cluster = await join();
        await using child = startWorker();
        await child.call("member", cluster.self.addr, secret, NEVER);
        const tasks = queue(cluster, "q");
        const finish = await started(tasks, true);
        await until(() => cluster.members.some(({ name, live }) => name === "worker" && !live));
        finish();
        assertEquals(await ended(tasks), EMPTY);
        await started(tasks, true);
        await child.end();
        assertEquals(await ended(tasks), { ...EMPTY, failed: 1 });
      },
    );

    it("a client works for a member that is mounted in an HTTP server", SLOW, async () => {
      const [port] = await freePorts(1);
      const advertiseAddr = `127.0.0.1:${port}`;
      await using cluster = new Cluster({ advertiseAddr, partitions: 2, logger: false, secret });
      const app = new Hono().route("/", cluster.routes()).route("/cluster", cluster.api());
      const server = await defaultServer(app.fetch, { port });
      await using _closing = { [Symbol.asyncDispose]: () => cluster.close().then(server.shutdown) };
      await cluster.start([]);
      await using client = await createClient({ endpoints: [advertiseAddr], secret });
      const tasks = client.queue("q", { keepResultMs: 60_000 });
      await using _worker = tasks.work(({ data }) => data + 1);
      assertEquals(await tasks.result(await tasks.add(1)), 2);
    });

    it("a client that closes returns its tasks without counting their attempts", SLOW, async () => {
      await using cluster = await join();
      await using client = await createClient({ endpoints: [cluster.self.addr], secret });
      const { started, handler } = gated();
      const worker = client.queue("q").work(handler, NEVER);
      await client.queue("q").add(new Date(1), { attempts: 1 });
      await until(() => started.length > 0);
      await client.close();
      await worker.close();
      assertEquals([started[0].data, started[0].signal.aborted], [new Date(1), true]);
      assertEquals(await ended(queue(cluster, "q")), { ...EMPTY, waiting: 1 });
      assertThrows(() => client.queue("q").work(handler), StoppedError);
    });
  },
);
