// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe } from "node:test";
import { createClient } from "../../../client/mod.ts";
import { needsEtcd, sideBySide, startEtcd } from "../../../coordination/etcd/client/_harness.ts";
import { Members } from "../../../coordination/external/_harness.ts";
import { needsPostgres, startPostgres } from "../../../coordination/postgres/_harness.ts";
import { StoppedError } from "../../../../kit/stopped_error.ts";
import { etcd, postgres } from "../../../../mod.ts";
import { freePorts } from "../../../../tests/_free_ports.ts";
import { runtimeOf } from "../../../store/wal/_harness.ts";
import { eventually, Program } from "../../../../tests/support/program.ts";
import { queue } from "../../messaging.ts";
import { EMPTY, gated } from "./_harness.ts";

const secret = crypto.randomUUID();
const OPTIONS = { partitions: 4, secret };

async function start(kind) {
  const server = await (kind === "etcd" ? startEtcd() : startPostgres());
  const strategy = kind === "etcd"
    ? { endpoints: server.endpoints }
    : { connectionString: server.url, persist: true };
  const members = new Members(strategy, kind === "etcd" ? etcd : postgres);
  return {
    server,
    strategy,
    join: (name, more) => members.join(name, { ...OPTIONS, ...more }),
    [Symbol.asyncDispose]: () => members.close().finally(() => server.close()),
  };
}

const drained = (tasks) =>
  eventually("no task is left", async () => {
    const { waiting, delayed, active } = await tasks.stats();
    return waiting + delayed + active === 0;
  });

for (const [kind, needs] of [["PostgreSQL", needsPostgres()], ["etcd", needsEtcd()]]) {
  describe(`a queue on ${kind}`, needs, () => {
    const it = sideBySide();

    it("neither repeats nor fails the tasks that run through a restart of the database", async () => {
      await using site = await start(kind);
      const members = [await site.join("a"), await site.join("b")];
      const [tasks, { started, handler }] = [queue(members[0], "q"), gated()];
      for (const one of members) {
        queue(one, "q").work(handler, { concurrency: 3, stalledAfterMs: 120_000 });
      }
      for (let i = 0; i < 6; i++) await tasks.add(i, { attempts: 1 + i % 2 });
      await eventually("all tasks run", () => started.length === 6);
      await (kind === "etcd" ? site.server.kill() : site.server.stop());
      await eventually(
        "the leases expire",
        () => members.every((one) => !runtimeOf(one).local.holdsLease),
      );
      for (const task of started.slice(0, 2)) task.finish();
      await site.server.start();
      await tasks.stats();
      for (const task of started) task.finish();
      assert(started.every(({ signal }) => !signal.aborted));
      await drained(tasks);
      assertEquals([started.length, await tasks.stats()], [6, EMPTY]);
    });

    it("fails only the task that kills its process", async () => {
      await using site = await start(kind);
      const tasks = queue(await site.join("a", { clusterName: "poison" }), "images");
      for (const id of ["1", "2", "3", "huge"]) {
        await tasks.add(0, { id, attempts: 2, backoffMs: 0 });
      }
      const listen = `127.0.0.1:${await freePorts(1)}`;
      for (const isFirst of [true, false]) {
        const env = {
          CK_SECRET: secret,
          SETTINGS: JSON.stringify({ strategy: site.strategy, listen, isFirst }),
        };
        await using worker = Program.of(new URL("_harness_member.ts", import.meta.url), { env });
        assertEquals((await worker.endWithin(60_000)).code, "SIGKILL", worker.output);
        await eventually("its tasks are freed", async () => (await tasks.stats()).active === 0);
      }
      tasks.work(() => {});
      await drained(tasks);
      assertEquals((await Array.fromAsync(tasks.failed())).map(({ id }) => id), ["huge"]);
    });

    it("pipelines the adds of one key in order, and runs an unordered key by priority", async () => {
      await using site = await start(kind);
      const member = await site.join("a");
      const tasks = queue(member, "q", { perKey: { concurrency: Infinity } });
      const [ran, numbers] = [[], Array.from({ length: 500 }, (_, i) => i)];
      await tasks.add(-1, { key: "all" });
      const adds = numbers.map((i) => tasks.add(i, { key: "all", id: i % 5 ? undefined : `${i}` }));
      // A query shows the end of the log, where all adds are before the first has committed.
      assertEquals((await tasks.stats()).waiting, 501);
      await Promise.all(adds);
      const worker = tasks.work(({ data }) => ran.push(data), { concurrency: 500 });
      await drained(tasks);
      await worker.close();
      assertEquals(ran.splice(0), [-1, ...numbers]);

      await using client = await createClient({ endpoints: [member.self.addr], secret });
      const mail = client.queue("mail", { perKey: { ordered: false } });
      await mail.add("tomorrow", { key: "all", delayMs: 86_400_000 });
      for (const priority of [1, 3, 2]) await mail.add(priority, { key: "all", priority });
      mail.work(({ data }) => ran.push(data));
      await eventually("the due tasks have run", () => ran.length === 3);
      assertEquals(ran, [3, 2, 1]);
    });

    if (kind === "etcd") return; // its tasks do not outlast the last member
    it("lets only a signal or close() end a client's wait for a result", async () => {
      await using site = await start(kind);
      const listen = `127.0.0.1:${await freePorts(1)}`;
      const old = await site.join("a", { listen });
      const id = await queue(old, "q", { keepResultMs: 600_000 }).add("May");
      const options = { endpoints: [listen], secret, timeoutMs: 4_000, logger: false };
      await using client = await createClient(options), closing = await createClient(options);
      const [tasks, abort] = [client.queue("q"), new AbortController()];
      const outcomes = Promise.all(
        [
          tasks.result(id),
          tasks.result(id, { signal: abort.signal }),
          closing.queue("q").result(id),
        ]
          .map((result) => result.catch((error) => error)),
      );
      await old.close();
      await assertRejects(() => tasks.stats());
      abort.abort("enough");
      await closing.close();
      queue(await site.join("b", { listen }), "q").work(({ data }) => `${data}.pdf`);
      const [result, aborted, closed] = await outcomes;
      assertEquals([result, aborted, closed instanceof StoppedError], ["May.pdf", "enough", true]);
    });
  });
}
