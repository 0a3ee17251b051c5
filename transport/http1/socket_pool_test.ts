// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { needs } from "../../tests/_needs.ts";
import { VirtualClock } from "../../tests/support/virtual_clock.ts";
import { connectorFor } from "../conn/connector.ts";
import { LivenessMonitor } from "../liveness/monitor.ts";
import { defaultServer } from "./_harness.ts";
import { SocketPool } from "./socket_pool.ts";

describe("SocketPool", needs("net"), () => {
  it("shares sockets, except one that has carried a large body or serves a steady series", async () => {
    const server = await defaultServer(async (request) => (await request.text(), new Response()));
    const connect = await connectorFor(undefined);
    const used = [];
    let dials = 0;
    const pool = new SocketPool({ connectTimeoutMs: 60_000 }, (to) => {
      const [socket, index] = [connect(to), dials++];
      const write = socket.write.bind(socket);
      return Object.assign(socket, { write: (bytes) => (used.push(index), write(bytes)) });
    }, new LivenessMonitor(new VirtualClock()));
    try {
      for (
        const [owner, length] of [
          ["a", 9],
          ["b", 20_000],
          ["a", 9],
          ["b", 9],
          [undefined, 9],
          ["steady", 9],
          ["a", 9],
          ["steady", 9],
        ]
      ) {
        const isSteady = owner === "steady";
        const request = { isSteady, path: "/", owner, length, chunks: [new Uint8Array(length)] };
        await new Promise((end) => pool.post(server.addr, { ...request, timeoutMs: 60_000, end }));
      }
      assertEquals(used, [0, 0, 1, 0, 1, 1, 2, 1]);
    } finally {
      pool.close();
      await server.shutdown();
    }
  });
});
