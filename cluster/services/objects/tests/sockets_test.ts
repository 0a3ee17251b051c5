// @ts-nocheck: test code
import { assert, assertEquals, assertLessOrEqual, assertMatch, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { internalsOf } from "../../../member/internals.ts";
import type { ObjectsOptions } from "../mod.ts";
import { never, range, TestCluster } from "./_harness.ts";
import { Client, HANDSHAKE } from "../../../../sim/objects/client.ts";
import { ACCEPT } from "../../../../transport/websocket/env.ts";

/** A room that echoes, with clients at the gateway. */
async function room(count: number, options: ObjectsOptions = {}) {
  const seen = { made: 0, opened: 0, closed: [] as unknown[] };
  const env = await new TestCluster(({ sockets, storage }, { name }) => {
    seen.made++;
    return {
      open(socket, { url }) {
        if (url.endsWith("/no")) throw new Error("not you");
        socket.data = { number: seen.opened++, messages: 0 };
      },
      message(socket, data) {
        if (data === `hang on ${name}`) return never();
        if (data === "fail") throw new Error("failed");
        (socket.data as { messages: number }).messages++;
        storage.append(0);
        socket.send(data);
      },
      close: (_, code) => seen.closed.push(code),
      data: () => [...sockets].map(({ data }) => data),
      stored: () => storage.size,
      flood(length: number) {
        const bytes = new Uint8Array(length);
        for (const socket of sockets) socket.send(bytes);
      },
      number() {
        const bytes = new Uint8Array(1);
        for (const socket of sockets) socket.send(bytes.fill(bytes[0]! + 1));
      },
      misuse() {
        const socket = [...sockets][0]!;
        assertThrows(() => socket.data = "x".repeat(20_000), Error, "16384 bytes");
        assertThrows(() => socket.data = new WeakMap(), TypeError);
        assertThrows(() => socket.send({} as never), TypeError);
        assertThrows(() => socket.close(1006), RangeError);
        assertThrows(() => socket.close(1000, "☃".repeat(42)), RangeError);
      },
    };
  }, options).start();
  const clients = await Promise.all(range(count).map(() => new Client().connect(env.k)));
  return { env, seen, clients, client: clients[0]! };
}

describe("objects: sockets", () => {
  it("1,000 sockets move twice under load: none closes, each message comes once and in order, data stays", async () => {
    const { env, seen, clients } = await room(1_000);
    const moves = [];
    for (const step of range(300)) {
      if (step === 50) moves.push(env.move(env.gateway));
      if (step === 170) moves.push(env.move(env.third));
      for (const one of clients.slice(step % 100 * 10).slice(0, 10)) {
        one.send(`${Math.floor(step / 100)}`);
      }
      await env.advance(1);
    }
    await Promise.all(moves);
    assertEquals(await env.k.stored(), 3_000);
    for (const { received, isOpen } of clients) {
      assertEquals([isOpen, received], [true, ["0", "1", "2"]]);
    }
    assertEquals(await env.k.data(), range(1_000).map((number) => ({ number, messages: 3 })));
    assertEquals(seen, { made: 3, opened: 1_000, closed: [] });
  });

  it("when the owner dies its sockets close with 1012, evenly over 5 s, and forward nothing", async () => {
    const { env, clients } = await room(100);
    env.world.crash(env.owner.name);
    for (const second of range(5)) {
      await env.advance(1_001);
      for (const client of clients) client.send("late");
      const closed = clients.filter(({ closedWith }) => closedWith?.[0] === 1012);
      assertLessOrEqual(Math.abs(closed.length - 20 * (second + 1)), second === 4 ? 0 : 2);
    }
    assertEquals(await env.k.stored(), 0);
  });

  it("with resend sockets stay open, and unacknowledged messages are redelivered", async () => {
    const { env, client } = await room(1, { sockets: "resend" });
    const texts = ["first", `hang on ${env.owner.name}`, "meanwhile"];
    for (const text of texts.slice(0, 2)) client.send(text);
    await env.advance(100);
    env.world.crash(env.owner.name);
    client.send(texts[2]!);
    await env.advance(6_000);
    assertEquals([client.isOpen, client.received], [true, texts]);
    assertEquals(await env.k.data(), [{ number: 0, messages: 3 }]);
  });

  it("with resend a link that breaks between living members closes nothing", async () => {
    const { env, client, seen } = await room(1, { sockets: "resend" });
    for (const { link } of env.owner.host.owner.gateways) link.end();
    client.send("a");
    await env.advance(5_000);
    assertEquals([client.received, seen.closed, (await env.k.data()).length], [["a"], [], 1]);
  });

  for (
    const [fault, sockets] of [["crash", "close"], ["pause", "close"], ["pause", "resend"]] as const
  ) {
    it(`after the ${fault} of a gateway, close is called once with 1006 within 5 s (${sockets})`, async () => {
      const { env, seen } = await room(1, { sockets });
      for (const _ of range(3)) await new Client().connect(env.third.get("k"));
      env.world[fault](env.third.name, 60_000);
      await env.advance(5_000);
      assertEquals(seen.closed, [1006, 1006, 1006]);
      assertEquals((await env.k.data()).length, 1);
    });
  }

  it("a gateway that is too late for a move closes the sockets that have missed something", async () => {
    const { env } = await room(0);
    const client = await new Client().connect(env.third.get("k"));
    const { gateway } = env.third.host;
    const route = gateway.route(env.gateway.cluster.partition("k"));
    route.update = () => {};
    await env.move(env.gateway);
    await env.k.flood(1);
    Reflect.deleteProperty(route, "update");
    route.update(true);
    await env.advance(100);
    assertEquals([client.received, client.closedWith?.[0]], [[], 1012]);
  });

  it("a gateway that closes disconnects its clients with 1012, and notifies their object", async () => {
    const { env, seen } = await room(0);
    const client = await new Client().connect(env.third.get("k"));
    await env.third.cluster.close();
    assertEquals([client.closedWith?.[0], seen.closed], [1012, [1012]]);
  });

  it("a gateway whose application drains disconnects its clients, and still serves calls", async () => {
    const { env } = await room(0);
    const client = await new Client().connect(env.third.get("k"));
    await internalsOf(env.third.cluster, "test").standBy();
    await env.advance(1_000);
    assertEquals([client.closedWith?.[0], await env.third.get("k").stored()], [1012, 0]);
  });

  it("a gateway disconnects its clients before the drain callback stops the server", async () => {
    const { env } = await room(0);
    const client = await new Client().connect(env.third.get("k"));
    let code;
    await env.third.cluster.close({
      drain: () => code = client.closedWith?.[0],
    });
    assertEquals(code, 1012);
  });

  for (const hasDrain of [true, false]) {
    it(`a gateway that closes waits for answers to its close frames, but not for a silent client (drain: ${hasDrain})`, async () => {
      const { env } = await room(0);
      const listeners = [];
      for (const _ of range(4)) {
        const accept = (listener) => {
          listeners.push(listener);
          listener.opened({ send() {}, close() {}, bufferedBytes: () => 0 });
          return new Response(null);
        };
        const request = new Request("http://localhost/", { headers: HANDSHAKE });
        await env.third.get("k").fetch(request, { [ACCEPT]: accept });
      }
      let hasStopped = false;
      const stop = () => hasStopped = true;
      const closed = env.third.cluster.close(hasDrain ? { drain: stop } : {}).then(stop);
      for (const listener of listeners.slice(1)) {
        await env.advance(900);
        assertEquals(hasStopped, false);
        listener.closed(1012, "");
      }
      await env.advance(1_200);
      assertEquals(hasStopped, true);
      await closed;
    });
  }

  it("a client that is 1 MiB behind and reads nothing is closed with 1013; one that reads stays", async () => {
    const { env, clients } = await room(2);
    for (const client of clients) client.onMessage = ({ length }) => client.unreadBytes += length;
    for (const _ of range(4)) await env.k.flood(600_000);
    clients[1]!.unreadBytes -= 100_000;
    await env.advance(800);
    assertEquals(clients.map(({ closedWith }) => closedWith?.[0]), [1013, undefined]);
  });

  it("a client that is 17 MiB ahead is closed with 1013, and what it sent before arrives", async () => {
    const { env, client } = await room(1);
    for (const _ of range(5)) client.send(new Uint8Array(6_000_000));
    assertEquals([client.closedWith?.[0], await env.k.stored()], [1013, 2]);
  });

  it("a client that is 65,536 messages ahead is closed with 1013", async () => {
    const { client } = await room(1);
    for (const _ of range(65_536)) client.send("");
    assertEquals(client.closedWith, undefined);
    client.send("");
    assertEquals(client.closedWith, [1013, "sends too fast"]);
  });

  it("an idle object with 1,000 sockets leaves memory, and a message wakes it", async () => {
    const { env, seen, client } = await room(1_000, { idleMs: 1_000 });
    const data = await env.k.data();
    await env.advance(1_300);
    assertEquals(env.owner.host.owner.pools.get("thing")!.live, 0);
    client.send("wake");
    await env.advance(20);
    assertEquals([client.received, seen], [["wake"], { made: 2, opened: 1_000, closed: [] }]);
    assertEquals((await env.k.data()).slice(1), data.slice(1));
  });

  it("of 10,000 clients at once 1,000 are admitted, and the others get a jittered retry-after", async () => {
    const { env, seen, clients } = await room(10_000);
    const refused = clients.filter(({ response }) => response.status === 503);
    assertEquals([refused.length, seen.opened, seen.made], [9_000, 1_000, 1]);
    assertEquals(
      new Set(refused.map(({ response }) => response.headers.get("retry-after"))).size,
      5,
    );
    await env.advance(1_000);
    assert((await new Client().connect(env.k)).isOpen);
  });

  it("a broadcast is sent once to a gateway, and bytes are sent as they were at the time", async () => {
    const { env, clients } = await room(3);
    await env.k.flood(100);
    assertEquals(new Set(clients.map(({ received }) => received.pop())).size, 1);
    await env.k.number();
    assertEquals(clients.map(({ received }) => received[0]![0]), [1, 2, 3]);
  });

  it("the log names the remedy if the server does not pass a socket on", async () => {
    const { env, client } = await room(2);
    client.close(1000);
    await env.advance(11_000);
    assertEquals(env.warnings, []);
    const request = new Request("http://localhost/", { headers: HANDSHAKE });
    await env.k.fetch(request, { [ACCEPT]: () => new Response() });
    await env.advance(11_000);
    assertMatch(env.warnings.join(), /websocket: websocket\(yours\).*Elysia/);
  });

  it("an error in a handler affects only one socket", async () => {
    const { env, seen, client } = await room(2);
    assertEquals((await new Client().connect(env.k, "no")).response.status, 403);
    const half = new Request("http://localhost/", { headers: { upgrade: "websocket" } });
    assertEquals((await env.k.fetch(half)).status, 400);
    await env.k.misuse();
    client.send("fail");
    await env.advance(50);
    assertEquals([client.closedWith, seen.closed], [[1011, ""], [1011]]);
    assertEquals([(await env.k.data()).length, env.gateway.host.gateway.sockets.size], [1, 1]);
  });
});
