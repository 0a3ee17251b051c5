// @ts-nocheck: test code
import { assertEquals, assertGreaterOrEqual, assertMatch } from "@std/assert";
import { connect } from "node:net";
import { describe, it } from "node:test";
import { needs } from "../../../tests/_needs.ts";
import { eventually, Program, thisRuntime } from "../../../tests/support/program.ts";
import { BASE_PATH } from "../../../transport/http2/protocol.ts";
import { listen } from "../../../transport/server/listen.ts";
import { closeWithListeners } from "./listener_drain.ts";

const MAIN = new URL("./testdata/listen_main.ts", import.meta.url);
const SLOW = { timeout: 100_000 };

async function start(args, env = {}) {
  const program = new Program([...thisRuntime(), MAIN, ...args], { env });
  const [, port] = await program.waitFor("it listens", () => /on .*:(\d+)\.\n/.exec(program.out));
  const send = (line) =>
    new Promise((resolve) => {
      let text = "";
      const socket = connect(Number(port), "127.0.0.1").on("data", (bytes) => text += bytes);
      socket.on("error", () => {}).on("close", () => resolve(text));
      const more = line.startsWith("GET") ? "Connection: close" : "Content-Length: 0";
      socket.write(`${line} HTTP/1.1\r\nHost: a\r\n${more}\r\n\r\n`);
    });
  const order = async () => {
    const response = send("POST /order");
    await program.writes("out", "ordered");
    return { response };
  };
  return Object.assign(program, { addr: `127.0.0.1:${port}`, send, order });
}

/** Signals the programs while each has an order, and lets the orders end once its port has closed. A mounted member's stays open. */
async function stopUnderOrders(programs, { isMounted = false } = {}) {
  const orders = await Promise.all(programs.map((program) => program.order()));
  for (const program of programs) program.signal("SIGTERM");
  for (const program of programs) {
    await eventually("it shuts down", async () => {
      const text = await program.send("GET /ready");
      return text === "" || (isMounted && !text.endsWith("true"));
    });
    program.stdin.write("\n");
  }
  for (const { response } of orders) {
    assertMatch(await response, /^HTTP.1.1 200[^]*connection: close[^]*paid$/i);
  }
  for (const program of programs) assertEquals((await program.ended).code, "SIGTERM");
}

describe("a signal", needs("posix", "net", "run", "read", "write", "env", "sys"), () => {
  for (const mode of ["thread", "several"]) {
    it(`lets the requests of listen() end, and serves their calls: ${mode}`, SLOW, async () => {
      await using program = await start([mode]);
      await stopUnderOrders([program]);
    });
  }

  it("does so for mounted members that stop alone, or together", SLOW, async () => {
    await using a = await start(["mounted"]);
    await using b = await start(["mounted", a.addr]);
    await using c = await start(["mounted", a.addr]);
    await stopUnderOrders([a], { isMounted: true });
    await stopUnderOrders([b, c], { isMounted: true });
  });

  it("gives a load balancer its 2 s under light traffic too", SLOW, async () => {
    await using seed = await start(["mounted"]);
    for (const mode of ["joined", "thread", "mounted"]) {
      await using program = await start([mode, seed.addr]);
      await eventually("it is ready", async () => /true$/.test(await program.send("GET /ready")));
      const startMs = performance.now();
      await program.end("SIGTERM", 60_000);
      assertGreaterOrEqual(performance.now() - startMs, 2_000, mode);
    }
  });

  it("cuts a request off after drainTimeoutMs", SLOW, async () => {
    await using program = await start(["joined"], { DRAIN_TIMEOUT_MS: "400" });
    await program.order();
    await program.end("SIGTERM", 60_000);
    assertEquals(program.code, "SIGTERM");
  });

  it("leaves a mounted member and its listener to a program that handles it", SLOW, async () => {
    await using program = await start(["handles"]);
    program.signal("SIGTERM");
    await program.writes("out", "handled");
    assertMatch(await program.send("GET /ready"), /true$/);
  });
});

describe("closeWithListeners()", needs("net"), () => {
  const statusOf = ({ addr }, path = "/") =>
    fetch(`http://${addr}${path}`).then(({ status }) => status, () => "refused");
  const respond = () => new Response(null, { status: 204 });

  /** A member whose handoff and last stages end when the test says. */
  function closingMember({ isMounted = false, needsServer = false, isBalanced } = {}) {
    const [handoff, drained, rest] = [0, 1, 2].map(() => Promise.withResolvers());
    const closed = closeWithListeners(async (drain) => {
      await handoff.promise;
      drained.resolve(await drain({ needsServer }));
      await rest.promise;
    }, { isMounted, lingers: isBalanced !== undefined, isBalanced, drainTimeoutMs: 60_000 });
    return {
      handOff: handoff.resolve,
      drained: drained.promise,
      end: () => (rest.resolve(), closed),
    };
  }

  it("accepts until every member has handed off", SLOW, async () => {
    await using listener = await listen({ fetch: respond });
    const [a, b] = [closingMember(), closingMember()];
    a.handOff();
    for (let left = 20; left > 0; left--) assertEquals(await statusOf(listener), 204);
    b.handOff();
    await Promise.all([a.drained, b.drained]);
    assertEquals(await statusOf(listener), "refused");
    await Promise.all([a.end(), b.end()]);
  });

  it(
    "ends a GET's event stream, and awaits a POST's, on a port that stays open",
    SLOW,
    async () => {
      const sinks = {};
      const aborted = Promise.withResolvers();
      await using shared = await listen({
        fetch({ url, method, signal }) {
          if (url.endsWith(BASE_PATH)) return respond();
          signal.addEventListener("abort", () => aborted.resolve(method));
          const start = (sink) => (sinks[method] = sink).enqueue(new TextEncoder().encode("a"));
          const headers = { "content-type": "text/event-stream" };
          return new Response(new ReadableStream({ start }), { headers });
        },
      });
      await statusOf(shared, BASE_PATH);
      const [events, answer] = await Promise.all(
        ["GET", "POST"].map((method) => fetch(`http://${shared.addr}/`, { method })),
      );
      const member = closingMember({ isMounted: true, needsServer: true });
      let isDrained = false;
      member.drained.then(() => isDrained = true);
      member.handOff();
      assertEquals([await aborted.promise, await events.text()], ["GET", "a"]);
      assertEquals([await statusOf(shared, BASE_PATH), isDrained], [204, false]);
      sinks.POST.close();
      assertEquals(await answer.text(), "a");
      await member.drained;
      await member.end();
    },
  );

  it("stops waiting for a load balancer once it has no other member", SLOW, async () => {
    await using listener = await listen({ fetch: respond });
    await statusOf(listener);
    const answers = [true, false, true];
    const member = closingMember({ isBalanced: () => answers.shift() });
    member.handOff();
    await member.drained;
    assertEquals([answers, await statusOf(listener)], [[true], "refused"]);
    await member.end();
  });

  it("keeps a port open for peers that need the member", SLOW, async () => {
    await using shared = await listen({ fetch: respond });
    await using other = await listen({ fetch: respond });
    await statusOf(shared, BASE_PATH);
    const member = closingMember({ isMounted: true, needsServer: true });
    member.handOff();
    await member.drained;
    assertEquals(
      await Promise.all([statusOf(shared, BASE_PATH), statusOf(shared), statusOf(other)]),
      [204, 503, "refused"],
    );
    await member.end();
    assertEquals(await statusOf(shared, BASE_PATH), "refused");
  });
});
