// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { deadline } from "@std/async";
import { once } from "node:events";
import { createServer as createHttp2Server } from "node:http2";
import { describe, it } from "node:test";
import { KeepAlive } from "../../kit/keep_alive.ts";
import { needs } from "../../tests/_needs.ts";
import { DirectStreams } from "../direct/direct_streams.ts";
import { http2 } from "../http2.ts";
import { listenWith } from "../server/listen.ts";
import { Arrivals, pattern, readExactly } from "../tests/_harness_conformance.ts";
import { ConnResetError, UnreachableError } from "../transport.ts";
import { Relay } from "./_harness.ts";

/** Below the minute after which HTTP's own timeouts end a connection. */
const LIMIT_MS = 45_000;

async function over(kind, check) {
  const [base, direct] = [http2(), new DirectStreams(undefined)];
  const server = direct.over(base);
  const client = kind === "direct" ? new DirectStreams(undefined).over(http2()) : http2();
  const arrivals = new Arrivals(server);
  const member = { onDirect: direct.accept, keepAlive: new KeepAlive() };
  const listener = await listenWith({ fetch: base.fetch }, member);
  const relay = await new Relay().start(listener.addr);
  const dial = async () => {
    const pair = [
      await client.dial(relay.addr, { lowLatency: kind !== "HTTP/2" }),
      await arrivals.conn(),
    ];
    await exchange(pair);
    return pair;
  };
  try {
    await deadline(check({ relay, dial, client, arrivals }), LIMIT_MS);
  } catch (cause) {
    throw new Error(`${kind}: ${cause}`, { cause });
  } finally {
    await Promise.all([client.close(), server.close()]);
    relay.close();
    await listener.close();
  }
}

const overEach = (check) =>
  Promise.all(["direct", "HTTP/1.1", "HTTP/2"].map((kind) => over(kind, check)));

async function exchange([a, b]) {
  for (const [from, to] of [[a, b], [b, a]]) {
    await from.write(pattern(9));
    assertEquals(await readExactly(to, 9), pattern(9));
  }
}

/** Resolves when an idle connection that dies now has been replaced, as any other would have been by then. */
function replacementOfControl() {
  return over("direct", async ({ relay, dial }) => {
    const [conn] = await dial();
    relay.forget();
    await assertRejects(() => conn.read(), ConnResetError);
  });
}

async function drain(conn, length) {
  for (let bytes = 0; bytes < length;) bytes += (await conn.read()).length;
}

describe("connections on a faulty network", needs("net"), () => {
  it("end when they go silent, idle or not, and a redial works", () =>
    Promise.all([false, true].map((writes) =>
      overEach(async ({ relay, dial }) => {
        const [conn] = await dial();
        relay.forget();
        if (writes) await conn.write(pattern(9));
        await assertRejects(() => conn.read(), ConnResetError);
        await dial();
      })
    )));

  it("take no dead session for a server that needs HTTP/1.1", () =>
    over("HTTP/2", async ({ relay, dial }) => {
      await dial();
      relay.forget();
      await assertRejects(dial, UnreachableError);
      await dial();
    }));

  it("end when the acceptor has forgotten them, as after a reboot", () =>
    overEach(async ({ relay, dial }) => {
      const [conn, accepted] = await dial();
      relay.forget();
      accepted.abort();
      await conn.write(pattern(9));
      await assertRejects(() => conn.read(), ConnResetError);
    }));

  it("outlast a blocked peer, which gets few further sockets", () =>
    overEach(async ({ relay, dial }) => {
      const pair = await dial();
      const before = relay.sockets;
      const unblock = relay.block();
      await pair[0].write(pattern(9));
      await replacementOfControl();
      assert(relay.sockets - before <= 3, `${relay.sockets - before} sockets`);
      unblock();
      await drain(pair[1], 9);
      await exchange(pair);
    }));

  it("outlast a slow handler, and a slow reader at either end", () =>
    Promise.all(
      [[0, 9], [0, 2 << 20], [1, 2 << 20]].map(([writer, length]) =>
        overEach(async ({ dial }) => {
          const pair = await dial();
          const read = replacementOfControl().then(() => drain(pair[1 - writer], length));
          await Promise.all([pair[writer].write(new Uint8Array(length)), read]);
          await exchange(pair);
        })
      ),
    ));

  it("outlast a slow link, on which a ping waits behind the data", () =>
    overEach(async ({ relay, dial }) => {
      const pair = await dial();
      relay.bytesPerSecond = 40_000;
      await Promise.all([pair[0].write(new Uint8Array(200_000)), drain(pair[1], 200_000)]);
      await exchange(pair);
      assert(relay.bytes < 220_000, `${relay.bytes} bytes: an upload was repeated`);
    }));

  // A GOAWAY can crash Deno's node:http2.
  it(
    "outlast a GOAWAY, after which a session cannot ping",
    { skip: "Deno" in globalThis },
    async () => {
      const server = createHttp2Server().on("stream", (stream) => {
        stream.on("error", () => {}).respond({ ":status": 200 });
        stream.pipe(stream);
        stream.session.close();
      });
      await once(server.listen(0, "127.0.0.1"), "listening");
      try {
        await using client = http2();
        const conn = await client.dial(`127.0.0.1:${server.address().port}`);
        await replacementOfControl();
        await replacementOfControl();
        await exchange([conn, conn]);
      } finally {
        server.close();
      }
    },
  );

  it("send nothing on a session whose packets and streams are done", () =>
    over("HTTP/2", async ({ relay, dial, client, arrivals }) => {
      await Promise.all((await dial()).map((conn) => conn.close()));
      client.send(relay.addr, pattern(9));
      await arrivals.packet();
      await replacementOfControl();
      const { bytes } = relay;
      await replacementOfControl();
      assertEquals(relay.bytes, bytes);
    }));
});
