/**
 * Checks of the guide to NestJS.
 *
 * @module
 */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { compile, READY, statuses, threeCopies } from "./copies.ts";
import { codeBlock, type Project, until } from "./project.ts";

const PAGE = "guides/nestjs.md";

/** Starts three copies of the guide's main file, with one of its modules. */
async function start(project: Project, module: string): ReturnType<typeof threeCopies> {
  project.copy(PAGE, "cluster.module.ts", module);
  const main = codeBlock(PAGE, "// main.ts").replace("3000", '3000, "127.0.0.1"');
  project.write("main.ts", `${main}const connect = () => app.get(Cluster);${READY}`);
  await compile(project, "main.ts");
  return await threeCopies(project, "main.js");
}

/** Each copy adds and runs jobs. One that gets SIGTERM completes its running job, and the others go on. */
export async function nestBullmq(project: Project): Promise<void> {
  project.write(
    "send.ts",
    `export async function send({ to, ms = 0 }: { to: string; ms?: number }) {
      console.log("sending to " + to);
      await new Promise((next) => setTimeout(next, ms));
      return "sent to " + to;
    }`,
  );
  project.write(
    "app.module.ts",
    `import { BullModule, InjectFlowProducer, InjectQueue, OnQueueEvent, QueueEventsHost, QueueEventsListener } from "@nestjs/bullmq";
    import { Body, Controller, Get, Module, Param, Post } from "@nestjs/common";
    import { FlowProducer, Queue } from "bullmq";
    import { ClusterModule } from "./cluster.module.js";
    import { MailModule } from "./mail.module.js";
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
      imports: [ClusterModule, MailModule, BullModule.registerQueue({ name: "mail" }), BullModule.registerFlowProducer({ name: "flows" })],
      controllers: [Routes],
      providers: [Events],
    })
    export class AppModule {
      constructor(readonly events: Events) {}
      onApplicationBootstrap() { return this.events.queueEvents.waitUntilReady(); }
    }`,
  );
  await using copies = await start(project, "mail.module.ts");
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

/** Exactly the limit passes three copies, and a route's own block outlasts its window and a crash. Probes and broadcasts pass. */
export async function nestThrottler(project: Project): Promise<void> {
  project.write(
    "app.module.ts",
    `import { Controller, Get, Module } from "@nestjs/common";
    import { Throttle } from "@nestjs/throttler";
    import { ClusterModule } from "./cluster.module.js";
    import { ThrottlingModule } from "./throttling.module.js";
    import { SubscribeMessage, WebSocketGateway } from "@nestjs/websockets";
    import type { Socket } from "socket.io";
    @WebSocketGateway()
    class Chat {
      @SubscribeMessage("say") say(socket: Socket, text: string) { socket.broadcast.emit("said", text); }
    }
    @Controller()
    class Routes {
      @Get("page") page() {}
      @Throttle({ default: { limit: 2, ttl: 20_000, blockDuration: 600_000 } }) @Get("login") login() {}
    }
    @Module({ imports: [ClusterModule, ThrottlingModule], controllers: [Routes], providers: [Chat] })
    export class AppModule {}`,
  );
  await using copies = await start(project, "throttling.module.ts");
  const [a, b, c] = copies;
  assertEquals(await statuses(60, (at) => copies[at % 3]!.request("GET", "/page")), {
    200: 10,
    429: 50,
  });
  assertEquals(await statuses(20, () => a.request("GET", "/ready")), { 200: 20 });
  project.write(
    "chat.js",
    `import { once } from "node:events";
    import { io } from "socket.io-client";
    const sockets = process.argv.slice(2).map((url) => io(url));
    await Promise.all(sockets.map((socket) => once(socket, "connect")));
    sockets[0].emit("say", "hello");
    console.log(...await once(sockets[1], "said"));
    process.exit();`,
  );
  assertEquals(await project.run(["node", "chat.js", a.url, b.url]), "hello\n");
  const header = async (copy: typeof a, name: string) =>
    (await copy.request("GET", "/login")).headers.get(name);
  assertEquals(await header(a, "x-ratelimit-reset"), "20");
  assertEquals(await header(b, "x-ratelimit-remaining"), "0");
  assertEquals(await header(c, "retry-after"), "600");
  await c.program.end();
  assertMatch((await header(a, "retry-after"))!, /^(5\d\d|600)$/);
  await b.program.end();
  await until(async () => (await a.request("GET", "/ready")).status === 503);
}
