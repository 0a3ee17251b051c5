/**
 * Checks of the manual's recipes for BullMQ: Bull Board, Next.js and sandboxed processors.
 *
 * @module
 */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { freePorts } from "../../tests/_free_ports.ts";
import { runtime } from "../runtimes.ts";
import { READY, threeCopies } from "./copies.ts";
import { codeBlock, type Project, until } from "./project.ts";
import { get } from "./servers.ts";

/** The board of each copy shows and changes the same queue. */
export async function bullBoard(project: Project): Promise<void> {
  project.copy("guides/bullmq.md", "board.mjs");
  project.copy("guides/adapters.md", "connect.ts");
  project.write(
    "main.mjs",
    `import { FlowProducer, Queue, Worker } from "bullmq";
    import express from "express";
    import { board } from "./board.mjs";
    import { connect } from "./connect.ts";
    new Worker("mail", async (job) => {
      await job.log("attempt " + job.attemptsStarted);
      if (job.data.fails) throw new Error("The mail server responded with 550");
      return "sent";
    }, { connection: {}, name: "sender" });
    express().use("/board", board).post("/fill", async (_, response) => {
      await new Queue("mail").upsertJobScheduler("digest", { pattern: "0 6 1 1 *" });
      const job = (name) => ({ name, queueName: "mail", data: {}, opts: { jobId: name } });
      await new FlowProducer().add({ ...job("parent"), children: [job("child")] });
      response.end();
    }).listen(process.env.PORT, "127.0.0.1");
    ${READY}`,
  );
  await using copies = await threeCopies(project, "main.mjs");
  let turn = 0;
  const api = async (method: string, path: string, body?: unknown) => {
    const { status, text } = await copies[turn++ % 3]!.request(method, `/board/api${path}`, {
      body,
    });
    assert(status < 300, `${method} ${path}: ${status} ${text}`);
    return text;
  };
  const mail = async () =>
    JSON.parse(await api("GET", "/queues?activeQueue=mail&status=latest")).queues[0];
  const shows = (completed: number, failed: number, delayed: number) =>
    until(async () => {
      const { counts } = await mail();
      assertEquals([counts.completed, counts.failed, counts.delayed], [completed, failed, delayed]);
      return true;
    });
  const add = (jobId: string, data: object, options = {}) =>
    api("POST", "/queues/mail/add", { name: jobId, data, options: { jobId, ...options } });

  const { text: page } = await copies[0].request("GET", "/board");
  assertStringIncludes(page, "Bull Dashboard");
  assertStringIncludes(page, '"hideRedisDetails":true');
  await copies[0].request("POST", "/fill");
  await add("bounce", { fails: true });
  await add("later", {}, { delay: 3_600_000 });
  await shows(2, 1, 2);
  assertEquals((await mail()).jobs.length, 5);
  assertStringIncludes(await api("GET", "/queues/mail/bounce"), "responded with 550");
  assertStringIncludes(await api("GET", "/queues/mail/bounce/logs"), "attempt 1");
  assertStringIncludes(await api("GET", "/queues/mail/parent/flow"), '"child"');
  assertStringIncludes(await api("GET", "/job-schedulers"), "0 6 1 1 *");
  assertEquals((await api("GET", "/queues/mail/workers")).match(/"sender"/g)?.length, 3);

  await api("PUT", "/queues/mail/pause");
  await api("PATCH", "/queues/mail/bounce/update-data", { jobData: {} });
  await api("PUT", "/queues/mail/retry/failed");
  await api("PUT", "/queues/mail/later/promote");
  const { isPaused, counts } = await mail();
  assertEquals([isPaused, counts.waiting], [true, 2]);
  await api("PUT", "/queues/mail/resume");
  await shows(4, 0, 1);
  await api("PUT", "/queues/mail/job-schedulers/digest/remove");
  await until(async () => {
    await api("PUT", "/queues/mail/clean/completed"); // it spares the jobs of the last 5 s
    return (await mail()).jobs.length === 0;
  });
}

/** A job that a sandbox adds reaches the application, from a process and a thread. Without the recipe, the add fails. */
export async function sandboxes(project: Project): Promise<void> {
  project.write("package.json", '{ "type": "module" }');
  project.copy("guides/adapters.md", "connect.ts");
  project.copy("reference/bullmq.md", "pictures.mjs");
  project.write("resize.mjs", codeBlock("reference/bullmq.md", "// resize.mjs"));
  project.copy("guides/dedicated-members.md", "member.ts");
  project.write(
    "queues.mjs",
    `import { bullmqBackend } from "@ck/cluster/adapters/bullmq";
    import { Queue, setDefaultBackendFactory } from "bullmq";
    import { connect } from "./connect.ts";
    setDefaultBackendFactory(bullmqBackend(connect));
    export const mail = new Queue("mail");`,
  );
  project.write(
    "main.mjs",
    `import { Queue, QueueEvents, Worker } from "bullmq";
    import { worker } from "./pictures.mjs";
    import { mail } from "./queues.mjs";
    const file = new URL("./resize.mjs", import.meta.url);
    for (const one of [
      worker,
      new Worker("thread", file, { ...worker.opts, useWorkerThreads: true }),
      new Worker("plain", file, { connection: {} }),
      new Worker("plain-thread", file, { connection: {}, useWorkerThreads: true }),
    ]) {
      const events = new QueueEvents(one.name);
      const job = await new Queue(one.name).add("resize", {});
      await job.waitUntilFinished(events).catch(({ message }) => console.log(message));
      await one.close();
    }
    console.log(await mail.count(), "mails");
    process.exit();`,
  );
  const [CK_LISTEN, CK_SECRET] = [`127.0.0.1:${(await freePorts(1))[0]}`, crypto.randomUUID()];
  for (const runs of [[Deno.execPath(), "run", "-A"], [await runtime("bun")], ["node"]]) {
    const output = await project.run([...runs, "main.mjs"], 0, { CK_LISTEN, CK_SECRET });
    assertStringIncludes(output, "2 mails");
    assertEquals(output.match(/use createClient\(\)/g)?.length, 2, output);
  }
  await using _member = project.start(["node", "member.ts"], { CK_LISTEN, CK_SECRET });
  const asClient = { CLUSTER_ENDPOINTS: CK_LISTEN, CK_SECRET };
  assertStringIncludes(await project.run(["node", "main.mjs"], 0, asClient), "4 mails");
}

/** A route adds a job, and its build does not join. */
export async function nextBullmq(project: Project): Promise<void> {
  project.copy("guides/nextjs.md", "next.config.mjs", "lib/mail.ts");
  const member = codeBlock("guides/nextjs.md", "// lib/cluster.ts");
  project.write("lib/cluster.ts", member.replace("return", 'console.log("joining"); return'));
  project.write(
    "app/route.ts",
    `import { mail } from "../lib/mail";
    export const GET = async () => new Response((await mail.add("welcome", {})).id);`,
  );
  const built = await project.run(["next", "build"]);
  assert(!built.includes("joining"), built);
  const [port, own] = await freePorts(2);
  await using server = project.start(["next", "start", "-H", "127.0.0.1", "-p", String(port)], {
    CK_LISTEN: `127.0.0.1:${own}`,
  });
  await server.writes("out", "Ready");
  assertEquals(await get(port!), "1");
}

/** With BullMQ 5, the adapter names the version that it needs. */
export async function oldBullmq(project: Project): Promise<void> {
  for (const [file, load] of [["app.mjs", "await import"], ["app.cjs", "require"]] as const) {
    project.write(file, `(${load}("@ck/cluster/adapters/bullmq")).bullmqBackend(() => {});`);
    for (const runs of [[Deno.execPath(), "run", "-A"], [await runtime("bun")], ["node"]]) {
      assertStringIncludes(await project.run([...runs, file], 1), "needs BullMQ 6.0.10 or later");
    }
  }
}
