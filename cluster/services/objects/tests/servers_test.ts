// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertNotEquals } from "@std/assert";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { after, before, describe, it } from "node:test";
import { needs } from "../../../../tests/_needs.ts";
import { range } from "./_harness.ts";
import { CASES } from "./_harness_cases.ts";
import {
  rawRequest,
  readUntil,
  type Server,
  startServers,
  TestSocket,
} from "./_harness_servers.ts";

const slow = { timeout: 120_000 };

describe(
  "objects in processes on Deno, Bun and Node",
  needs("net", "run", "read", "env"),
  () => {
    let servers: readonly Server[] = [];
    let lastId = 0;
    before(async () => {
      servers = await startServers();
      await Promise.all(servers.map((server) => server.whole()));
    }, slow);
    after(() => Promise.all(servers.map((server) => server.end("SIGKILL"))));

    const noted = (id: number, what: string) => servers[0]!.json(`/call/k/noted/${id}-${what}`);

    /** Through every server of every member at once. */
    async function eachGateway(
      test: (url: string, id: number, kind: string) => Promise<unknown>,
    ): Promise<void> {
      const failures: string[] = [];
      await Promise.all(
        servers.flatMap((gateway) =>
          Object.entries(gateway.ports).map(([kind, port]) =>
            test(`http://127.0.0.1:${port}/things/k?id=${++lastId}`, lastId, kind)
              .catch((error) => failures.push(`${kind} on ${gateway.runtime}: ${error}`))
          )
        ),
      );
      assert(
        failures.length === 0,
        [...failures, ...servers.map(({ err }) => err.slice(-4_000))].join("\n"),
      );
    }

    async function eachPair(test: (url: string, id: number, owner: string) => Promise<unknown>) {
      for (const owner of servers) {
        await owner.json("/take/k");
        await eachGateway((url, id) => test(url, id, String(owner.port)));
      }
    }

    it(
      "a request arrives at the owner as it was, and no header changes its address",
      slow,
      () =>
        eachPair(async (base, _, name) => {
          const url = `${base}&q=%2F%20%c3%a9`;
          const headers = {
            "x-forwarded-for": "forged",
            forwarded: "for=forged",
            cookie: "a=1; b=2",
          };
          const response = await fetch(url, { method: "PATCH", headers, body: "snow ☃" });
          const { headers: arrived, ...rest } = await response.json();
          assertEquals(rest, { name, method: "PATCH", url, address: "127.0.0.1", body: "snow ☃" });
          for (const [name, value] of Object.entries({ ...headers, host: new URL(url).host })) {
            assertEquals(new Map(arrived).get(name), value);
          }
          assertEquals([response.status, response.headers.getSetCookie()], [201, ["a=1", "b=2"]]);
          assertMatch(response.headers.get("content-type")!, /^application\/json/);
          const head = await fetch(url, { method: "HEAD" });
          assertEquals([head.status, await head.text()], [201, ""]);
        }),
    );

    it("one table of HTTP and WebSocket cases holds for every server and owner", slow, async () => {
      const failures: string[] = [];
      for (const owner of servers) {
        await owner.json("/take/k");
        for (const { name, run, expected, except } of CASES) {
          await eachGateway(async (url, _, kind) => {
            const actual = await run(url);
            if (kind === except) return assertNotEquals(actual, expected, "remove `except`");
            assertEquals(actual, expected, JSON.stringify(actual));
          }).catch(({ message }) =>
            failures.push(`${name}, owner on ${owner.runtime}: ${message}`)
          );
        }
      }
      assert(failures.length === 0, failures.join("\n"));
    });

    it("a body longer than its credit flows up and down", slow, () => {
      const body = randomBytes(600_000);
      return eachPair(async (url) => {
        assert(
          body.equals(await (await fetch(`${url}&does=echo`, { method: "PUT", body })).bytes()),
        );
      });
    });

    it(
      "an event arrives while its stream is open, and disconnecting aborts request.signal",
      slow,
      () =>
        eachPair(async (url, id) => {
          await readUntil(rawRequest(`${url}&does=events`, {}), "data: 1");
          await noted(id, "aborted");
        }),
    );

    it(
      "disconnecting before the response aborts request.signal",
      slow,
      () =>
        eachPair(async (url, id, owner) => {
          const socket = rawRequest(`${url}&does=hang&on=${owner}`, {});
          await noted(id, "began").finally(() => socket.destroy());
          await noted(id, "aborted");
        }),
    );

    it(
      "text, bytes, order, close code and reason arrive both ways",
      slow,
      () =>
        eachPair(async (url, id, owner) => {
          const [first, second] = [new TestSocket(url, ["one", "two"]), new TestSocket(`${url}b`)];
          assertEquals([await first.take(1), await second.take(1)], [[owner], [owner]]);
          assertEquals(first.socket.protocol, "one");
          const sent = [
            "snow ☃",
            new Uint8Array([0, 255]),
            "",
            "x".repeat(70_000),
            ...range(20).map(String),
          ];
          for (const data of sent) first.socket.send(data);
          assertEquals(await first.take(sent.length), sent);
          first.socket.close(4000, "ciaò");
          assertEquals(await noted(id, "closed"), [4000, "ciaò"]);
          for (const text of ["last", "bye"]) second.socket.send(text);
          assertEquals([await second.take(1), await second.closed], [["last"], [4001, "adé"]]);
          await readUntil(rawRequest(`${url}&does=refuse`), "HTTP/1.1 403");
        }),
    );

    it(
      "sockets and writes go on while their key moves through all members",
      slow,
      async () => {
        const clients: TestSocket[] = [];
        await eachGateway((url) => clients[clients.push(new TestSocket(url)) - 1]!.take(1));
        let count = 0;
        for (const next of servers) {
          let isMoved = false;
          const move = next.json("/take/k").finally(() => isMoved = true);
          while (!isMoved) {
            for (const { socket } of clients) socket.send(String(count));
            assertEquals(await servers[count % 3]!.json("/call/k/add/-"), ++count);
          }
          await move;
        }
        for (const client of clients) {
          client.socket.send("bye");
          assertEquals(await client.take(Infinity), range(count).map(String));
        }
      },
    );

    it(
      "a client that reads nothing is closed with 1013",
      slow,
      () =>
        eachGateway(async (url, id) => {
          const socket = rawRequest(`${url}&does=flood`);
          assertEquals(await noted(id, "closed").finally(() => socket.destroy()), [
            1013,
            "reads too slowly",
          ]);
        }),
    );

    it(
      "on Bun the application's sockets work beside ours, and a copied Request says what to pass",
      slow,
      async (t) => {
        const bun = servers.find(({ runtime }) => runtime === "bun");
        if (bun === undefined) return t.skip("Bun is not installed");
        const url = `http://127.0.0.1:${bun.ports["Bun.serve"]}`;
        const own = new TestSocket(`${url}/own`);
        await once(own.socket, "open");
        own.socket.send("word");
        assertEquals(await own.take(1), ["own word"]);
        own.socket.close();
        await readUntil(rawRequest(`${url}/copied/k`), "only the original Request");
      },
    );

    it("listen() answers a request that offers another upgrade", slow, async () => {
      for (const { url } of servers) {
        await readUntil(
          rawRequest(`${url}/things/k`, { connection: "upgrade", upgrade: "h2c" }),
          "HTTP/1.1 201",
        );
      }
    });

    it(
      "after SIGKILL a GET is repeated, a POST says unknown, a socket closes, writes are there",
      slow,
      async () => {
        const [gateway, owner] = [servers[0]!, servers[2]!];
        await owner.json("/take/k");
        const count = await gateway.json("/call/k/add/-") as number;
        const client = new TestSocket(`${gateway.url}/things/k`);
        const [get, post] = ["GET", "POST"].map((method) =>
          fetch(`${gateway.url}/things/k?does=hang&on=${owner.port}&id=${++lastId}`, { method })
        );
        await Promise.all([client.take(1), noted(lastId - 1, "began"), noted(lastId, "began")]);
        await owner.end("SIGKILL");
        assertEquals(await (await post!).json(), { reason: "ownerLost", outcome: "unknown" });
        assertEquals(await client.closed, [1012, ""]);
        assertEquals((await get!).status, 201);
        assertNotEquals((await (await get!).json()).name, String(owner.port));
        assertEquals(await gateway.json("/call/k/add/-"), count + 1);
      },
    );
  },
);
