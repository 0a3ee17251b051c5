/**
 * Checks of the manual's recipes for `@nestjs/bullmq` and Bull Board.
 *
 * @module
 */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { compile, READY, threeCopies } from "./copies.ts";
import { type Project, until } from "./project.ts";

/** Each copy adds and runs jobs. One that gets SIGTERM completes its running job, and the others go on. */
export async function nestBullmq(project: Project): Promise<void> {
  project.copy("guides/bullmq.md", "mail.module.ts");
  project.write(
    "send.ts",
    `export async function send({ to, ms = 0 }: { to: string; ms?: number }) {
      console.log("sending to " + to);
      await new Promise((next) => setTimeout(next, ms));
      return "sent to " + to;
    }`,
  );
  project.write(
    "main.ts",
    `import { BullModule, InjectFlowProducer, InjectQueue, OnQueueEvent, QueueEventsHost, QueueEventsListener } from "@nestjs/bullmq";
    import { Body, Controller, Get, Module, Param, Post } from "@nestjs/common";
    import { NestFactory } from "@nestjs/core";
    import { FlowProducer, Queue } from "bullmq";
    import { joining, MailModule } from "./mail.module.js";
    @Controller()
    class Routes {
      constructor(@InjectQueue("mail") readonly mail: Queue, @InjectFlowProducer("flows") readonly flows: FlowProducer) {}
      @Post("job") async add(@Body() data: object) { return (await this.mail.add("job", data)).id; }
      @Post("flow") async flow() {
        const job = (to: string) => ({ name: to, queueName: "mail", data: { to } });
        return (await this.flows.add({ ...job("parent"), children: [job("child")] })).job.id;
      }
      @Get("job/:id") async get(@Param("id") id: string) {
        const job = await this.mail.getJob(id);
        return job?.returnvalue + " " + job?.attemptsStarted;
      }
    }
    @QueueEventsListener("mail")
    class Events extends QueueEventsHost {
      @OnQueueEvent("completed") completed({ returnvalue }: { returnvalue: string }) { console.log("event: " + returnvalue); }
    }
    @Module({
      imports: [MailModule, BullModule.registerQueue({ name: "mail" }), BullModule.registerFlowProducer({ name: "flows" })],
      controllers: [Routes],
      providers: [Events],
    })
    class App {}
    const app = await NestFactory.create(App, { logger: ["error"] });
    await app.enableShutdownHooks().listen(process.env.PORT!, "127.0.0.1");
    await app.get(Events).queueEvents.waitUntilReady();
    ${READY}`,
  );
  await compile(project, "main.ts");
  await using copies = await threeCopies(project, "main.js");
  const [a, b, c] = copies;
  const ranOnce = (copy: typeof a, id: string, to: string) =>
    until(async () => (await copy.request("GET", `/job/${id}`)).text === `sent to ${to} 1`);
  await ranOnce(b, (await a.request("POST", "/job", { body: { to: "ada" } })).text, "ada");
  await ranOnce(c, (await b.request("POST", "/flow")).text, "parent");
  for (const { program } of copies) await program.writes("out", "event: sent to parent");

  const slow = await c.request("POST", "/job", { body: { to: "slow", ms: 3_000 } });
  const runner = () => copies.find(({ program }) => program.output.includes("sending to slow"));
  await until(runner);
  const { program } = runner()!;
  const survivor = copies.find((copy) => copy.program !== program)!;
  program.signal("SIGTERM");
  await program.ended;
  assertEquals((await survivor.request("GET", `/job/${slow.text}`)).text, "sent to slow 1");
  await ranOnce(
    survivor,
    (await survivor.request("POST", "/job", { body: { to: "bob" } })).text,
    "bob",
  );
  for (const { program } of copies) assert(!/error/i.test(program.output), program.output);
}

/** The board of each copy shows and changes the same queue. */
export async function bullBoard(project: Project): Promise<void> {
  project.copy("guides/bullmq.md", "board.mjs");
  project.write(
    "main.mjs",
    `import { FlowProducer, Queue, Worker } from "bullmq";
    import express from "express";
    import { board, joining } from "./board.mjs";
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
