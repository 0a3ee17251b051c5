// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import process from "node:process";
import { after, describe, it } from "node:test";
import { createClient } from "../../cluster/client/mod.ts";
import { Connection } from "../../tests/support/app/connection.ts";
import { startCopies } from "../../tests/support/app/copies.ts";
import { openSocket } from "../../tests/support/app/visitors.ts";
import { eventually, Program } from "../../tests/support/program.ts";
import { freePorts } from "../../tests/_free_ports.ts";
import { needsBrowser, openBrowser } from "../../tests/_harness_browser.ts";
import { needs } from "../../tests/_needs.ts";

const MESSAGE_LIMIT = 10;
/** Enough that the killed copy leads some of their sessions and counters. */
const USERS = Array.from({ length: 24 }, (_, i) => `user-${i}`);

async function send(port, path, cookie, body) {
  using connection = new Connection(port);
  const { status, body: text } = await connection.send(path, cookie, body);
  return { status, ...status < 300 && JSON.parse(text) };
}

/** Adds tasks and reads the cache at one copy until it is stopped, or a connection breaks. */
function startLoad(port, cookies) {
  const load = { accepted: [], failures: [], isStopped: false };
  load.ended = Promise.allSettled(
    cookies.slice(0, 6).map(async (cookie, i) => {
      using connection = new Connection(port);
      while (!load.isStopped) {
        const added = await connection.send("/api/reports", cookie, { text: "one two three" });
        if (added.status === 202) load.accepted.push({ cookie, ...JSON.parse(added.body) });
        const read = await connection.send(`/api/forecasts/city-${i}`, cookie);
        load.failures.push(...[added, read].filter(({ status }) => status >= 300));
      }
    }),
  );
  return load;
}

describe(
  "the application without Redis",
  needs("net", "read", "write", "run", "env", "sys"),
  () => {
    let shared;
    const sharedCopies = () => shared ??= startCopies(process.execPath, { API_LIMIT: "1e9" });
    after(async () => await (await shared)?.[Symbol.asyncDispose]());

    it("works in a browser, with a tab on each of two copies", needsBrowser(), async () => {
      const copies = await sharedCopies();
      await using browser = await openBrowser();
      const context = await browser.newContext();
      const errors = [];
      context.on("weberror", (error) => errors.push(error.error()));
      const [one, two] = [await context.newPage(), await context.newPage()];
      await one.goto(`http://127.0.0.1:${copies.ports[0]}`);
      await one.fill("#user", "Ada");
      await one.click("text=Log in");
      await one.getByText("Ada, connected").waitFor();
      await two.goto(`http://127.0.0.1:${copies.ports[1]}`);
      await two.getByText("Ada, connected").waitFor();
      const [{ name, value }] = await context.cookies();
      for (let i = 1; i < MESSAGE_LIMIT; i++) {
        await send(copies.ports[2], "/api/messages", `${name}=${value}`, { text: "earlier" });
      }
      for (
        const [page, button, result] of [
          [one, "Send", `Ada on port ${copies.ports[0]}: Hello`],
          [two, "Send", "Too many requests"],
          [one, "Count words", "5 words"],
          [two, "Look up", "Lisbon: "],
        ]
      ) {
        await page.getByRole("button", { name: button }).click();
        await two.getByText(result).waitFor();
      }
      await two.click("text=Log out");
      await two.locator("#user").waitFor();
      assertEquals(errors, []);
    });

    // The last test on the shared copies.
    it("keeps every feature working when one of three copies is killed under load", async (t) => {
      await using copies = await sharedCopies();
      const [a, b, c] = copies.ports;
      const cookies = await Promise.all(USERS.map(async (user) => {
        using connection = new Connection(a);
        return await connection.logIn(user);
      }));
      const [cookie] = cookies;
      const received = [[], []];
      for (const [at, port] of [b, c].entries()) {
        const socket = await openSocket(port, cookie);
        t.after(() => socket.close());
        socket.on("message", ({ text }) => received[at].push(text));
      }
      const broadcast = [];
      /** Each user sends so many messages at once. Returns how many of each passed. */
      const burst = (count, ports) =>
        Promise.all(cookies.map(async (cookie) => {
          const statuses = await Promise.all(Array.from({ length: count }, async (_, i) => {
            const text = crypto.randomUUID();
            const { status } = await send(ports[i % ports.length], "/api/messages", cookie, {
              text,
            });
            if (status === 200) broadcast.push(text);
            else assertEquals(status, 429);
            return status;
          }));
          return statuses.filter((status) => status === 200).length;
        }));
      const allArrive = async () => {
        await eventually(
          "broadcasts arrive",
          () => received.every((one) => one.length >= broadcast.length),
        );
        for (const texts of received) assertEquals(texts.toSorted(), broadcast.toSorted());
      };

      assertEquals((await send(b, "/api/me", "")).status, 401);
      const forecast = await send(a, "/api/forecasts/Porto", cookie);
      assertEquals(await send(b, "/api/forecasts/Porto", cookie), forecast);
      assertEquals(await burst(3, [a, b, c]), USERS.map(() => 3));
      await allArrive();

      const loads = copies.ports.map((port) => startLoad(port, cookies));
      t.after(() => loads.forEach((load) => load.isStopped = true));
      const accept = (some) => {
        const goals = some.map(({ accepted }) => accepted.length + 50);
        return eventually(
          "tasks are accepted",
          () => some.every(({ accepted }, i) => accepted.length > goals[i]),
        );
      };
      await accept(loads);
      await copies.programs[0].end("SIGKILL");
      assertEquals(await burst(MESSAGE_LIMIT, [b, c]), USERS.map(() => MESSAGE_LIMIT - 3));
      await allArrive();
      await accept(loads.slice(1));
      for (const load of loads) load.isStopped = true;
      for (const { ended } of loads.slice(1)) {
        assertEquals((await ended).filter(({ status }) => status === "rejected"), []);
      }
      assertEquals(loads.flatMap(({ failures }) => failures), []);

      using connection = new Connection(c);
      for (const { id, cookie } of loads.flatMap(({ accepted }) => accepted)) {
        await eventually(`task ${id} is done`, async () => {
          const { body } = await connection.send(`/api/reports/${id}`, cookie);
          return JSON.parse(body).words === 3;
        });
      }
      assertEquals(await send(c, "/api/forecasts/Porto", cookie), forecast);
      for (const [i, user] of USERS.entries()) {
        assertEquals(await send(b, "/api/me", cookies[i]), { status: 200, user });
      }
      await send(b, "/logout", cookie, {});
      assertEquals((await send(c, "/api/me", cookie)).status, 401);
    });

    it("runs on clients through the loss of a dedicated member, and of all its copies", async (t) => {
      await using cleanup = new AsyncDisposableStack();
      const endpoints = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
      const secret = crypto.randomUUID();
      const members = endpoints.map((CK_LISTEN) => {
        const env = { CK_LISTEN, CK_SEEDS: endpoints.join(), CK_SECRET: secret };
        return cleanup.use(Program.of(new URL("./member.ts", import.meta.url), { env }));
      });
      const env = {
        CLUSTER_ENDPOINTS: endpoints.join(),
        CK_SECRET: secret,
        SESSION_SECRET: secret,
        API_LIMIT: "1e9",
        MESSAGE_LIMIT: "1e9",
      };
      await using observer = await createClient({ endpoints, timeoutMs: 90_000 });
      await eventually(
        "the data has three replicas",
        () => observer.partitions.filter(({ replicas }) => replicas.length === 3).length === 64,
      );
      await using copies = await startCopies(process.execPath, env, 2);
      const [a, b] = copies.ports;
      using connection = new Connection(a);
      const cookie = await connection.logIn("ada");
      const forecast = await send(b, "/api/forecasts/Lisbon", cookie);
      const socket = await openSocket(b, cookie);
      t.after(() => socket.close());

      const load = startLoad(a, [cookie, cookie, cookie]);
      t.after(() => load.isStopped = true);
      const accept = (count) =>
        eventually("tasks are accepted", () => load.accepted.length > count);
      await accept(10);
      await members[0].end("SIGKILL"); // clients start with their first endpoint
      await accept(load.accepted.length + 20);
      load.isStopped = true;
      assertEquals((await load.ended).filter(({ status }) => status === "rejected"), []);
      assertEquals(load.failures, []);
      for (const { id } of load.accepted) {
        await eventually(
          `task ${id} is done`,
          async () => (await send(b, `/api/reports/${id}`, cookie)).words === 3,
        );
      }
      let heard;
      socket.on("message", ({ text }) => heard = text);
      await send(a, "/api/messages", cookie, { text: "Hello" });
      await eventually("the broadcast arrives", () => heard === "Hello");

      await copies[Symbol.asyncDispose]();
      const { ports: [c] } = cleanup.use(await startCopies(process.execPath, env, 1));
      assertEquals(await send(c, "/api/me", cookie), { status: 200, user: "ada" });
      assertEquals(await send(c, "/api/forecasts/Lisbon", cookie), forecast);
    });
  },
);
