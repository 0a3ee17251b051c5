// @ts-nocheck: test code
import { assertEquals, assertMatch } from "@std/assert";
import { once } from "node:events";
import { connect } from "node:net";
import { describe, it } from "node:test";
import { needs } from "../../tests/_needs.ts";
import { listen } from "./listen.ts";
import { NodeConnections } from "./node_connections.ts";
import { Requests } from "./requests.ts";

describe("the connections of a Node server", () => {
  /** The number of checks, ten seconds apart, that an upload survives of 100. */
  function survivedChecks(request, bytesAt) {
    const connections = new NodeConnections(new Requests());
    const socket = { bytesRead: 0, once() {}, destroy: () => socket.destroyed = true };
    const req = { complete: false, readableLength: 0, readableHighWaterMark: 16, ...request };
    connections.addResponse(socket, { req });
    let checks = 0;
    for (; checks < 100 && !socket.destroyed; checks++) {
      socket.bytesRead += bytesAt(checks);
      connections.closeStalled();
    }
    return checks;
  }

  it("end five minutes after a request's body stalls", () => {
    assertEquals(survivedChecks({}, (check) => check < 10 ? 1 : 0), 40);
  });

  it("last while the body arrives, is complete, or waits for the handler", () => {
    assertEquals(survivedChecks({}, (check) => check % 29 === 0 ? 1 : 0), 100);
    assertEquals(survivedChecks({ complete: true }, () => 0), 100);
    assertEquals(survivedChecks({ readableLength: 16 }, () => 0), 100);
  });
});

describe("listen() on Node", needs("net"), () => {
  const skip = "Deno" in globalThis || "Bun" in globalThis;
  it(
    "keeps idle connections for idleTimeoutMs, and sets uploads no deadline",
    { skip },
    async () => {
      const fetch = (_, { incoming }) => new Response(`${incoming.socket.server.requestTimeout}`);
      for (const [options, seconds] of [[{}, 120], [{ idleTimeoutMs: 200_000 }, 200]]) {
        await using server = await listen({ fetch, ...options });
        const socket = connect(server.port, "127.0.0.1").on("error", () => {});
        socket.write("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
        const [bytes] = await once(socket, "data");
        assertMatch(`${bytes}`, new RegExp(`timeout=${seconds}\r\n[^]*\n0$`));
      }
    },
  );
});
