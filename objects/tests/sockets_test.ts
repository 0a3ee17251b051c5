import { assert, assertEquals, assertLessOrEqual, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import type { ObjectsOptions } from "../mod.ts";
import { never, range, Team } from "./_harness.ts";
import { Client } from "../../sim/objects/client.ts";

/** A room that echoes, with clients at the gate. */
async function room(count: number, options: ObjectsOptions = {}) {
  const seen = { made: 0, opened: 0, closed: [] as unknown[] };
  const team = await new Team(({ sockets, storage }, { name }) => {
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
        assertThrows(() => socket.data = new Map(), TypeError);
        assertThrows(() => socket.send({} as never), TypeError);
        assertThrows(() => socket.close(1006), RangeError);
        assertThrows(() => socket.close(1000, "☃".repeat(42)), RangeError);
      },
    };
  }, options).start();
  const clients = await Promise.all(range(count).map(() => new Client().connect(team.k)));
  return { team, seen, clients, client: clients[0]! };
}

describe("objects: sockets", () => {
  it("O14 O15 1,000 sockets move twice under load: none closes, each message comes once and in order, data stays", async () => {
    const { team, seen, clients } = await room(1_000);
    const moves = [];
    for (const step of range(300)) {
      if (step === 50) moves.push(team.move(team.gate));
      if (step === 170) moves.push(team.move(team.third));
      for (const one of clients.slice(step % 100 * 10).slice(0, 10)) {
        one.send(`${Math.floor(step / 100)}`);
      }
      await team.pass(1);
    }
    await Promise.all(moves);
    assertEquals(await team.k.stored(), 3_000);
    for (const { heard, isOpen } of clients) assertEquals([isOpen, heard], [true, ["0", "1", "2"]]);
    assertEquals(await team.k.data(), range(1_000).map((number) => ({ number, messages: 3 })));
    assertEquals(seen, { made: 3, opened: 1_000, closed: [] });
  });

  it("O16 when the owner dies its sockets close with 1012, evenly over 5 s, and pass nothing on", async () => {
    const { team, clients } = await room(100);
    team.world.crash(team.owner.name);
    for (const second of range(5)) {
      await team.pass(1_001);
      for (const client of clients) client.send("late");
      const closed = clients.filter(({ closedWith }) => closedWith?.[0] === 1012);
      assertLessOrEqual(Math.abs(closed.length - 20 * (second + 1)), second === 4 ? 0 : 2);
    }
    assertEquals(await team.k.stored(), 0);
  });

  it("O16 with resend they stay, and what was not finished comes again", async () => {
    const { team, client } = await room(1, { sockets: "resend" });
    const texts = ["first", `hang on ${team.owner.name}`, "meanwhile"];
    for (const text of texts.slice(0, 2)) client.send(text);
    await team.pass(100);
    team.world.crash(team.owner.name);
    client.send(texts[2]!);
    await team.pass(6_000);
    assertEquals([client.isOpen, client.heard], [true, texts]);
    assertEquals(await team.k.data(), [{ number: 0, messages: 3 }]);
  });

  it("with resend a link that breaks between living members closes nothing", async () => {
    const { team, client, seen } = await room(1, { sockets: "resend" });
    for (const { link } of team.owner.host.owner.gates) link.end();
    client.send("a");
    await team.pass(5_000);
    assertEquals([client.heard, seen.closed, (await team.k.data()).length], [["a"], [], 1]);
  });

  for (
    const [fault, sockets] of [["crash", "close"], ["pause", "close"], ["pause", "resend"]] as const
  ) {
    it(`O17 after the ${fault} of a gate, close is called once with 1006 within 5 s (${sockets})`, async () => {
      const { team, seen } = await room(1, { sockets });
      for (const _ of range(3)) await new Client().connect(team.third.get("k"));
      team.world[fault](team.third.name, 60_000);
      await team.pass(5_000);
      assertEquals(seen.closed, [1006, 1006, 1006]);
      assertEquals((await team.k.data()).length, 1);
    });
  }

  it("a gate that is too late for a move closes the sockets that have missed something", async () => {
    const { team } = await room(0);
    const client = await new Client().connect(team.third.get("k"));
    const { gate } = team.third.host;
    const route = gate.route(team.gate.cluster.partition("k"));
    route.look = () => {};
    await team.move(team.gate);
    await team.k.flood(1);
    Reflect.deleteProperty(route, "look");
    route.look(true);
    await team.pass(100);
    assertEquals([client.heard, client.closedWith?.[0]], [[], 1012]);
  });

  it("a gate that closes sends its clients away with 1012, and their object hears of it", async () => {
    const { team, seen } = await room(0);
    const client = await new Client().connect(team.third.get("k"));
    await team.third.cluster.close();
    assertEquals([client.closedWith?.[0], seen.closed], [1012, [1012]]);
  });

  it("O18 a client that is 1 MiB behind and reads nothing is closed with 1013; one that reads stays", async () => {
    const { team, clients } = await room(2);
    for (const client of clients) client.onMessage = ({ length }) => client.unreadBytes += length;
    for (const _ of range(4)) await team.k.flood(600_000);
    clients[1]!.unreadBytes -= 100_000;
    await team.pass(800);
    assertEquals(clients.map(({ closedWith }) => closedWith?.[0]), [1013, undefined]);
  });

  it("a client that is 17 MiB ahead is closed with 1013, and what it sent before arrives", async () => {
    const { team, client } = await room(1);
    for (const _ of range(5)) client.send(new Uint8Array(6_000_000));
    assertEquals([client.closedWith?.[0], await team.k.stored()], [1013, 2]);
  });

  it("a client that is 65,536 messages ahead is closed with 1013", async () => {
    const { client } = await room(1);
    for (const _ of range(65_536)) client.send("");
    assertEquals(client.closedWith, undefined);
    client.send("");
    assertEquals(client.closedWith, [1013, "sends too fast"]);
  });

  it("O19 O15 an idle object with 1,000 sockets leaves memory, and a message wakes it", async () => {
    const { team, seen, client } = await room(1_000, { idleMs: 1_000 });
    const data = await team.k.data();
    await team.pass(1_300);
    assertEquals(team.owner.host.owner.populations.get("thing")!.live, 0);
    client.send("wake");
    await team.pass(20);
    assertEquals([client.heard, seen], [["wake"], { made: 2, opened: 1_000, closed: [] }]);
    assertEquals((await team.k.data()).slice(1), data.slice(1));
  });

  it("O21 of 10,000 clients at once 1,000 are let in, the others are told different times", async () => {
    const { team, seen, clients } = await room(10_000);
    const refused = clients.filter(({ response }) => response.status === 503);
    assertEquals([refused.length, seen.opened, seen.made], [9_000, 1_000, 1]);
    assertEquals(
      new Set(refused.map(({ response }) => response.headers.get("retry-after"))).size,
      5,
    );
    await team.pass(1_000);
    assert((await new Client().connect(team.k)).isOpen);
  });

  it("a broadcast travels once to a gate, and bytes are sent as they were at the time", async () => {
    const { team, clients } = await room(3);
    await team.k.flood(100);
    assertEquals(new Set(clients.map(({ heard }) => heard.pop())).size, 1);
    await team.k.number();
    assertEquals(clients.map(({ heard }) => heard[0]![0]), [1, 2, 3]);
  });

  it("what handlers throw or misuse concerns one socket", async () => {
    const { team, seen, client } = await room(2);
    assertEquals((await new Client().connect(team.k, "no")).response.status, 403);
    const half = new Request("http://localhost/", { headers: { upgrade: "websocket" } });
    assertEquals((await team.k.fetch(half)).status, 400);
    await team.k.misuse();
    client.send("fail");
    await team.pass(50);
    assertEquals([client.closedWith, seen.closed], [[1011, ""], [1011]]);
    assertEquals([(await team.k.data()).length, team.gate.host.gate.sockets.size], [1, 1]);
  });
});
