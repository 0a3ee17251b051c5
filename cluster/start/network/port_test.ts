// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { once } from "node:events";
import { connect } from "node:http2";
import { describe, it } from "node:test";
import { KeepAlive } from "../../../kit/keep_alive.ts";
import { needs } from "../../../tests/_needs.ts";
import { resolveOptions } from "../../options.ts";
import { openPort } from "./port.ts";

describe("the members' port", needs("net", "env", "sys"), () => {
  it("holds a request that arrives before the routes exist", async () => {
    const member = resolveOptions({ advertiseAddr: ":1" });
    const keepAlive = new KeepAlive();
    const port = await openPort({ member, listen: "127.0.0.1:0", seeds: [], keepAlive });
    await using server = port.server;
    const session = connect(`http://${server.addr}`);
    try {
      await once(session, "remoteSettings");
      const response = once(session.request({ ":path": "/" }).resume(), "response");
      // The first ping may overtake the request.
      for (let i = 0; i < 2; i++) await new Promise((resolve) => session.ping(resolve));
      port.serve(() => new Response(null, { status: 202 }));
      assertEquals((await response)[0][":status"], 202);
    } finally {
      session.destroy();
    }
  });
});
