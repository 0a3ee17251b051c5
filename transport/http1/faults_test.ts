// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { Hono } from "hono";
import { bodyLimit } from "hono/body-limit";
import { describe, it } from "node:test";
import { needs } from "../../tests/_needs.ts";
import { counters } from "../_counters.ts";
import { CKIT } from "../tests/_harness.ts";
import { Arrivals, pattern, readExactly, until } from "../tests/_harness_conformance.ts";
import { http2 } from "../http2.ts";
import { listen } from "../server/listen.ts";
import { ConnResetError, UnreachableError } from "../transport.ts";
import { defaultServer } from "./_harness.ts";
import {
  DOWNLOAD_PATH,
  ID_HEADER,
  OFFSET_HEADER,
  OPEN_PATH,
  PACKETS_PATH,
  SEQUENCE_HEADER,
  UPLOAD_PATH,
  WINDOW_BYTES,
} from "./protocol.ts";
import { RecordConn } from "./record_conn.ts";
import { CREDIT, DATA, encodeRecord } from "../conn/records.ts";

const withHttp2 = async (fetch) => {
  const { addr, close } = await listen({ fetch });
  return { addr, shutdown: close };
};

async function behind(middleware, check, serve = defaultServer) {
  const [a, b] = [http2(), http2()];
  const arrivals = new Arrivals(b);
  const app = new Hono().onError((_, c) => c.text("failed", 500));
  const { addr, shutdown } = await serve(app.use(middleware).route("/", b.routes()).fetch);
  const connect = async (
    lowLatency = true,
  ) => [await a.dial(addr, { lowLatency }), await arrivals.conn()];
  try {
    await check({ a, addr, arrivals, connect });
  } finally {
    await Promise.all([a.close(), b.close()]);
    await shutdown();
  }
}

async function exchange([dialled, accepted], lengths) {
  for (const length of lengths) {
    await dialled.write(pattern(length));
    assertEquals(await readExactly(accepted, length), pattern(length));
  }
}

const pass = (_, next) => next();
const LENGTHS = Array.from({ length: 40 }, (_, i) => i === 20 ? 100_000 : 100 + i);

describe("the transport behind middleware", needs("net"), () => {
  it("sends the records of a slow connection in one request", () => {
    let requests = 0;
    const respondLate = async (c, next) => {
      await next();
      if (c.req.path !== UPLOAD_PATH) return;
      requests++;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
    };
    return behind(respondLate, async ({ connect }) => {
      const pair = await connect();
      await exchange(pair, [10]);
      await until(() => requests === 1);
      await exchange(pair, [20, 30, 40, 50]);
      assertEquals(requests, 1);
    });
  });

  let uploads = 0;
  for (
    const [name, middleware] of Object.entries({
      "limits bodies to 2 kB": bodyLimit({ maxSize: 2_000 }),
      "reads bodies whole": async (c, next) => (await c.req.arrayBuffer(), await next()),
      "fails uploads before and after they were read": async (c, next) => {
        const turn = c.req.path === UPLOAD_PATH ? uploads++ : -1;
        if (turn !== 2) await next();
        if (turn === 2 || turn % 5 === 0) c.res = new Response(null, { status: 504 });
      },
    })
  ) {
    it(`delivers each byte once if the middleware ${name}`, () =>
      behind(middleware, async ({ a, addr, arrivals, connect }) => {
        await exchange(await connect(), LENGTHS);
        a.send(addr, pattern(9));
        assertEquals(await arrivals.packet(), pattern(9));
      }));
  }

  it("sends many writes of a busy connection in one request", () => {
    let requests = 0;
    return behind((_, next) => (requests++, next()), async ({ connect }) => {
      const pair = await connect();
      for (let round = 0; round === 0 || requests > 4; round++) {
        assert(round < 500, "each write has a request of its own");
        requests = 0;
        await exchange(pair, LENGTHS.slice(0, 20));
      }
    });
  });

  it("falls back from HTTP/2 when bodyLimit() stalls its streams", () =>
    behind(
      bodyLimit({ maxSize: 1e6 }),
      async ({ a, addr, arrivals }) => {
        await (await a.dial(addr)).write(pattern(10));
        // The middleware may still deliver the abandoned stream.
        const read = async () => await (await arrivals.conn()).read().catch(() => undefined);
        assertEquals(await read() ?? await read(), pattern(10));
      },
      withHttp2,
    ));

  it("uses HTTP/2 with a peer that lacks the routes, and tries HTTP/1.1 only once", () => {
    let calls = 0;
    const likeCkit = (c, next) => c.req.path === OPEN_PATH ? (calls++, c.notFound()) : next();
    return behind(likeCkit, async ({ connect }) => {
      for (const length of [1, 2]) await exchange(await connect(), [length]);
      assertEquals(calls, 1);
    }, withHttp2);
  });

  for (const status of [302, 401, 404, 500]) {
    it(`reports the status ${status} with a remedy`, () =>
      behind((c) => c.body(null, status), async ({ connect }) => {
        for (const lowLatency of [false, true]) {
          const error = await assertRejects(
            () => connect(lowLatency),
            UnreachableError,
            "Mount routes()",
          );
          assertEquals(error.status, status);
        }
      }));
  }

  it("resets a connection whose uploads keep failing", () =>
    behind(
      (c, next) => c.req.path === UPLOAD_PATH ? c.body(null, 429) : next(),
      async ({ connect }) => {
        const pair = await connect();
        await pair[0].write(pattern(1));
        for (const conn of pair) await assertRejects(() => conn.read(), ConnResetError);
      },
    ));

  it("lets the server shut down while an HTTP/2 or HTTP/1.1 peer stays connected", async () => {
    const [a, b] = [http2(), http2()];
    const arrivals = new Arrivals(b);
    const server = await defaultServer(b.fetch);
    for (const lowLatency of [false, true]) {
      const dialled = await a.dial(server.addr, { lowLatency });
      await exchange([dialled, await arrivals.conn()], LENGTHS);
      dialled.read().catch(() => {});
    }
    await b.close();
    let isDown = false;
    void server.shutdown().then(() => isDown = true);
    await until(() => isDown).finally(() => a.close());
  });

  it("rejects requests from browsers and reverse proxies, and invalid uploads", () =>
    behind(pass, async ({ addr }) => {
      const post = (path, headers, body) =>
        fetch(`http://${addr}${path}`, {
          method: "POST",
          headers: { "content-type": CKIT, ...headers },
          body,
        });
      const statusOf = async (...args) => {
        const response = await post(...args);
        await response.body?.cancel();
        return response.status;
      };
      for (const path of [OPEN_PATH, PACKETS_PATH]) {
        assertEquals(await statusOf(path, { "content-type": "text/plain" }), 400);
        for (const name of ["origin", "forwarded", "x-forwarded-for", "x-real-ip"]) {
          assertEquals(await statusOf(path, { [name]: "outside" }), 421);
        }
      }
      const opened = await post(OPEN_PATH);
      const upload = (offset, id = opened.headers.get(ID_HEADER)) =>
        statusOf(UPLOAD_PATH, { [ID_HEADER]: id, [OFFSET_HEADER]: offset }, "\0");
      assertEquals(
        [
          await upload("1"),
          await upload("-1"),
          await upload("x"),
          await upload("0", "other"),
          await upload("0"),
        ],
        [400, 400, 400, 410, 200],
      );
      await opened.body.cancel();
    }));
});

describe("RecordConn", () => {
  for (
    const [fault, bytes] of Object.entries({
      "exceeds its credit": encodeRecord(DATA, WINDOW_BYTES + 1, new Uint8Array(WINDOW_BYTES + 1)),
      "gives too much credit": encodeRecord(CREDIT, 1),
      "sends an unknown record": Uint8Array.of(99),
    })
  ) {
    it(`resets a peer that ${fault}`, async () => {
      let releases = 0;
      const conn = new RecordConn("peer", { release: () => releases++ }, counters());
      conn.receive(bytes);
      assertEquals(releases, 1);
      await assertRejects(() => conn.read(), ConnResetError);
    });
  }
});

describe("the transport in a framework", needs("net"), () => {
  it("rolls responses over within one connection, also after a refusal", () => {
    const numbers = [];
    const limiter = (c, next) =>
      c.req.path === DOWNLOAD_PATH && numbers.push(c.req.header(SEQUENCE_HEADER)) === 2
        ? c.text("", 429)
        : next();
    return behind(limiter, async ({ connect }) => {
      const [dialled, accepted] = await connect();
      for (let i = 0; numbers.length < 4 && i < 50_000; i++) {
        await exchange([accepted, dialled], [1 + i % 97]);
      }
      await accepted.write(pattern(9));
      await accepted.close();
      assertEquals([await readExactly(dialled, 9), await dialled.read()], [pattern(9), undefined]);
      assertEquals(numbers, ["1", "2", "2", "3"]);
    });
  });

  it("resets a connection whose next response is lost", () => {
    const lose = async (c, next) => {
      await next();
      if (c.req.path === DOWNLOAD_PATH) c.res = new Response(null, { status: 502 });
    };
    return behind(lose, async ({ connect }) => {
      const ends = (await connect()).reverse();
      await assertRejects(() => exchange(ends, Array(50_000).fill(5)), ConnResetError);
    });
  });

  it("reaches a server that reads `application/x…` as a form", () =>
    behind(
      async (c, next) => {
        if (!c.req.path.includes("/h1/")) return c.text("", 505);
        if (c.req.header("content-type")?.[12] === "x") await c.req.raw.text();
        await next();
      },
      async ({ a, addr, arrivals, connect }) => {
        await exchange(await connect(false), [100, 100_000]);
        a.send(addr, pattern(9));
        await arrivals.packet();
      },
    ));

  it("names a consumed body as the cause", () =>
    behind(async (c, next) => (await c.req.raw.text(), await next()), async ({ connect }) => {
      const [dialled] = await connect();
      await dialled.write(pattern(9));
      await assertRejects(() => dialled.read(), ConnResetError, "consumed the request body");
      await assertRejects(connect, UnreachableError, "consumed the request body");
    }));
});
