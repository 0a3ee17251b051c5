import { assert, assertEquals, assertGreater, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { ClusterError } from "../../cluster/mod.ts";
import { Client } from "../../sim/objects/client.ts";
import { objects, type Self } from "../mod.ts";
import { idOf } from "../owner/slot_id.ts";
import { assertFails, never, Team } from "./_harness.ts";

/** The lease is over by the clock, and no timer has noticed yet: as right after a pause. */
function expireLease({ owner }: Pick<Team<object>, "owner">): void {
  owner.runtime.leaderships.tokenOf = () => undefined;
}

function dataOf({ owner }: Pick<Team<object>, "owner">) {
  return owner.runtime.data.leading(owner.cluster.partition("k"))!;
}

const writer = ({ storage }: Self) => ({ write: () => storage.append(1) });

describe("objects: an owner whose lease has expired", () => {
  it("starts no handler", async () => {
    let runs = 0;
    const team = await new Team(() => ({ run: () => runs++ })).start();
    await team.k.run();
    expireLease(team);
    await assertRejects(team.k.run, ClusterError);
    assertEquals(runs, 1);
  });

  it("returns no result of a handler that was running", async () => {
    const team = await new Team((_, { sleep }) => ({ read: () => sleep(100) })).start();
    const failed = assertFails(team.k.read(), "ownerLost", "unknown");
    await team.pass(90);
    expireLease(team);
    await failed;
  });

  it("has its sockets closed with 1012, as messages may be lost", async () => {
    const team = await new Team(() => ({ message() {} })).start();
    const client = await new Client().connect(team.k);
    expireLease(team);
    client.send("hello");
    await team.pass(1_000);
    assertEquals(client.closedWith?.[0], 1012);
  });

  it("returns no result that waited for a write", async () => {
    const team = await new Team(writer).start();
    await team.k.write();
    dataOf(team).append = () => (expireLease(team), Promise.resolve(true));
    await assertFails(team.k.write(), "ownerLost", "unknown");
  });
});

describe("objects: guarantees", () => {
  it("a write with an unknown outcome is not acknowledged", async () => {
    const team = await new Team(writer).start();
    await team.k.write();
    dataOf(team).append = () => Promise.resolve(false);
    await assertFails(team.k.write(), "ownerLost", "unknown");
  });

  it("a chunk of a response and the close of a socket wait for the write before them", async () => {
    let body!: ReadableStreamDefaultController;
    const team = await new Team(({ storage, sockets }) => ({
      open() {},
      fetch: () => new Response(new ReadableStream({ start: (own) => void (body = own) })),
      write() {
        storage.append(1);
        body.enqueue(new Uint8Array(1));
        for (const socket of sockets) socket.close(4000);
      },
    })).start();
    const client = await new Client().connect(team.k);
    const chunk = (await team.k.fetch(new Request("http://localhost/"))).body!.getReader().read();
    team.world.pause(team.third.name, 700);
    const written = team.k.write();
    assertEquals(await Promise.race([chunk, team.pass(600)]), undefined);
    assert(client.isOpen);
    await Promise.all([written, team.during(chunk), team.pass(200)]);
    assertEquals(client.closedWith?.[0], 4000);
  });

  it("the next owner waits for the sockets of a slow gateway before it serves", async () => {
    const team = await new Team(({ sockets }) => ({ open() {}, count: () => sockets.size }))
      .start();
    const slow = await team.join("slow", { weight: 0 });
    await new Client().connect(slow.get("k"));
    team.third.runtime.leaderships.add(() => team.world.pause(slow.name, 300));
    await team.pass(1_000);
    await team.move(team.third);
    assertEquals(await team.k.count(), 1);
  });

  it("a listener of self.signal that throws is logged", async () => {
    const team = await new Team(({ signal }) => ({
      listen: () => signal.addEventListener("abort", () => JSON.parse("")),
    }), { idleMs: 100 }).start(1);
    await team.k.listen();
    await team.pass(1_000);
    assert(team.warnings.some((line) => line.startsWith("a listener of self.signal failed")));
  });

  it("kind and key are told apart wherever the one ends", () => {
    assert(idOf({ kind: "user", key: "s1" }) !== idOf({ kind: "users", key: "1" }));
  });

  it("a move aborts self.signal while handlers run, and the next owner has a larger token", async () => {
    const team = await new Team(({ signal, token }) => ({
      token: () => token,
      last: () => new Promise<number>((done) => signal.onabort = () => done(token)),
    })).start();
    const last = team.k.last();
    await team.pass(100);
    await team.move(team.third);
    assertGreater(await team.k.token(), await last);
  });

  it("arguments, results, messages and socket data above their limits are refused", async () => {
    const huge = "x".repeat(16 * 2 ** 20 + 1);
    const team = await new Team(({ sockets }) => ({
      open() {},
      take(_: string) {},
      give: () => huge,
      send: () => sockets.forEach((socket) => socket.send(huge)),
      keep: () => sockets.forEach((socket) => socket.data = huge.slice(0, 16_385)),
    })).start(1);
    const { k } = team;
    await new Client().connect(k);
    await assertFails(k.take(huge), "tooLarge", "not-done");
    for (const call of [k.give, k.send, k.keep]) await assertFails(call(), "tooLarge", "unknown");
  });

  it("metrics name only the keys of kinds that ask for it", async () => {
    const { gate } = await new Team(writer).start(1);
    await gate.get("private").write();
    await objects(gate.cluster, "open", writer, { keysInMetrics: true }).get("public").write();
    const text = await (await gate.cluster.metricsRoutes().request("/metrics")).text();
    assertEquals([text.includes('"public"'), text.includes('"private"')], [true, false]);
  });

  for (const fault of ["a refused write", "a make that hangs", "a make that cancels it"]) {
    const expected = { "a refused write": 2, "a make that hangs": 1 }[fault] ?? 0;
    it(`after ${fault}, an alarm has rung ${expected} times`, async () => {
      let starts = 0, rings = 0;
      const team = await new Team(async ({ alarm }) => {
        if (++starts === 2 && fault === "a make that hangs") await never();
        if (fault === "a make that cancels it") alarm("a", undefined);
        return { set: (atMs: number) => alarm("a", new Date(atMs)), alarm: () => rings++ };
      }, { idleMs: 100 }).start(1);
      await team.k.set(team.nowMs + 1_000);
      const data = dataOf(team);
      const { append } = data;
      if (fault === "a refused write") data.append = () => (data.append = append, "overloaded");
      await team.pass(120_000);
      assertEquals(rings, expected);
    });
  }
});
