// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { freePorts } from "../../tests/_free_ports.ts";
import { needs } from "../../tests/_needs.ts";
import { eventually, Program } from "../../tests/support/program.ts";
import { listen } from "../../transport/mod.ts";

const [CONCURRENCY, RATE, BACKLOG] = [4, 60, 30];

describe("the webhook service", needs("posix", "net", "read", "write", "run", "env", "sys"), () => {
  it(
    "limits each tenant, and loses nothing to a blocked or killed worker",
    { timeout: 300_000 },
    async () => {
      // The large tenant's endpoint does not respond until it is released.
      const [requests, released] = [[], Promise.withResolvers()];
      const idsOf = (tenant) => requests.flatMap((one) => one.path === `/${tenant}` ? one.id : []);
      const receiver = await listen({
        async fetch(request) {
          const path = new URL(request.url).pathname;
          await request.json();
          requests.push({ path, id: request.headers.get("webhook-id") });
          if (path === "/large") await released.promise;
          return new Response(null, { status: 204 });
        },
      });
      const programs = [];
      await using _cleanup = {
        async [Symbol.asyncDispose]() {
          released.resolve();
          await Promise.all(programs.map((program) => program.end()));
          await receiver[Symbol.asyncDispose]();
        },
      };

      const free = await freePorts(6);
      const ports = free.slice(0, 3);
      const isMounted = (at) => at === 0 && "Deno" in globalThis;
      const addrs = ports.map((port, at) => `127.0.0.1:${isMounted(at) ? port : free[3 + at]}`);
      const shared = {
        CK_SECRET: crypto.randomUUID(),
        CK_SEEDS: addrs.join(),
        RECEIVER_PORT: receiver.addr.split(":")[1],
        TENANT_RATE: `${RATE}`,
        RATE_WINDOW_MS: "3600000",
      };
      const start = (file, env) => {
        programs.push(Program.of(new URL(file, import.meta.url), { env: { ...shared, ...env } }));
        return programs.at(-1);
      };
      await Promise.all(
        ports.map((port, at) =>
          start(isMounted(at) ? "mounted.ts" : "server.ts", {
            PORT: `${port}`,
            CK_LISTEN: addrs[at],
          })
            .writes("out", "Accepting events")
        ),
      );
      const get = async (url) => await (await fetch(`http://${url}`)).json();
      const post = (tenant, length) =>
        Promise.all(Array.from({ length }, async (_, i) => {
          const url = `http://127.0.0.1:${ports[i % 3]}/tenants/${tenant}/events`;
          const response = await fetch(url, { method: "POST", body: `{"n":${i}}` });
          assertEquals(response.status, 202);
          return (await response.json()).id;
        }));
      const arrive = (tenant, ids) =>
        eventually(
          `the events of ${tenant} arrive`,
          () => ids.every((id) => idsOf(tenant).includes(id)),
        );
      const holdsAgain = async () => {
        await eventually(
          "a worker delivers for the large tenant",
          () => idsOf("large").length >= CONCURRENCY,
        );
        await arrive("small", await post("small", 3));
      };

      const large = await post("large", BACKLOG);
      const blocked = start("worker.ts");
      await holdsAgain();
      assertEquals(new Set(idsOf("large")).size, CONCURRENCY);

      blocked.signal("SIGSTOP");
      requests.length = 0;
      const killed = start("worker.ts");
      large.push(...await post("large", 3));
      await holdsAgain();
      await killed.end("SIGKILL");
      large.push(...await post("large", 3));
      const { members } = await get(`${addrs[1]}/cluster/status`);
      assertEquals(
        members.map(({ addr }) => addr).sort(),
        addrs.toSorted(),
      );

      // None of the requests so far got a response, so each must be repeated.
      requests.length = 0;
      blocked.signal("SIGCONT");
      released.resolve();
      await post("fast", RATE + 5);
      await arrive("large", large);
      await eventually("only the events beyond the rate are left", async () => {
        const { waiting, delayed, active, failed } = await get(`127.0.0.1:${ports[2]}/stats`);
        return waiting >= 5 && delayed + active + failed === 0 && idsOf("fast").length > RATE / 2;
      });
      await arrive("small", await post("small", 3));
      assert(idsOf("fast").length <= RATE);
      await blocked.end("SIGTERM");
      assertEquals(blocked.code, 0, blocked.output);
    },
  );
});
