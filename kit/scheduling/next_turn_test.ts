// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { describe, it } from "node:test";
import { needs } from "../../tests/_needs.ts";
import { hasSlowTurns, nextTurn } from "./next_turn.ts";

describe("nextTurn", () => {
  it("keeps the order of calls, and runs microtasks between them", async () => {
    // After a slow turn of an earlier test's member, calls share one timer for a moment.
    while (hasSlowTurns()) await new Promise(nextTurn);
    const order = [];
    nextTurn(() => {
      order.push("first");
      nextTurn(() => order.push("nested"));
      Promise.resolve().then(() => order.push("microtask"));
    });
    nextTurn(() => order.push("second"));
    assertEquals(order, []);
    for (let i = 0; i < 3; i++) await new Promise(nextTurn);
    assertEquals(order, ["first", "microtask", "second", "nested"]);
  });

  it("serves sockets while long turns follow each other", needs("net"), async () => {
    const server = createServer((peer) => peer.on("error", () => {}).pipe(peer));
    await once(server.listen(0, "127.0.0.1"), "listening");
    const socket = connect(server.address().port, "127.0.0.1");
    let echoes = 0;
    socket.on("data", () => (echoes++, socket.write("x"))).write("x");
    await once(socket, "data");
    for (let turn = 0; turn < 100; turn++) {
      for (const untilMs = performance.now() + 3; performance.now() < untilMs;);
      await new Promise(nextTurn);
    }
    socket.destroy();
    await once(server.close(), "close");
    // With setImmediate alone, Deno echoes once or twice.
    assert(echoes >= 10, `${echoes} echoes in 100 turns`);
  });
});
