// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { once } from "node:events";
import { createServer } from "node:http";
import { describe, it } from "node:test";
import { served } from "../../cluster/http/_harness.ts";
import { rawRequest } from "../../cluster/services/objects/tests/_harness_servers.ts";
import { needs } from "../../tests/_needs.ts";
import { listen } from "../server/listen.ts";
import { acceptorOf } from "./accept.ts";
import { Heartbeat } from "./heartbeat.ts";
import { upgrade } from "./node.ts";

const [PING, PONG] = [0x89, 0x8a];
const frames = (...kinds: number[]) =>
  new Uint8Array(kinds.flatMap((kind) => [kind, 0x80, 0, 0, 0, 0]));

describe("WebSocket heartbeats", needs("net", "read", "env"), () => {
  // Deno.serve pings by a timer of its own, which a test cannot advance.
  for (const kind of "Deno" in globalThis ? ["node:http"] : ["node:http", "listen()"]) {
    it(
      `${kind} keeps a client that responds to pings, and drops one that stops`,
      { timeout: 20_000 },
      async (t) => {
        const closed = Promise.withResolvers<number>();
        const fetch = (request: Request, env: unknown) =>
          acceptorOf(request, env)!({ opened() {}, message() {}, closed: closed.resolve });
        await using server = kind === "listen()"
          ? await listen({ fetch })
          : await served(createServer().on("upgrade", upgrade(fetch)));
        t.mock.timers.enable({ apis: ["setInterval"] });
        const socket = rawRequest(`http://${server.addr}/`).resume();
        const next = async () => (await once(socket, "data"))[0][0];
        await next();
        for (let round = 0; round < 3; round++) {
          t.mock.timers.tick(25_000);
          assertEquals(await next(), PING);
          socket.write(frames(PONG, PING)); // the reply to the second shows that the first has arrived
          assertEquals(await next(), PONG);
        }
        t.mock.timers.tick(25_000);
        assertEquals(await next(), PING);
        t.mock.timers.tick(25_000);
        assertEquals(
          (await Promise.all([closed.promise, once(socket, "close").catch(() => {})]))[0],
          1006,
        );
        t.mock.timers.reset();
      },
    );
  }

  it("keeps a client whose ping is queued behind data that it is reading", (t) => {
    t.mock.timers.enable({ apis: ["setInterval"] });
    const calls: string[] = [];
    let bufferedBytes = 0;
    new Heartbeat({
      ping: () => calls.push("ping"),
      terminate: () => calls.push("terminate"),
      bufferedBytes: () => bufferedBytes,
    });
    for (bufferedBytes of [900, 500, 500]) t.mock.timers.tick(25_000);
    t.mock.timers.reset();
    assertEquals(calls, ["ping", "ping", "terminate"]);
  });
});
