// @ts-nocheck: test code
import { assertAlmostEquals, assertEquals, assertLess } from "@std/assert";
import { describe, it } from "node:test";
import { Machines } from "../../../acceptance/_harness.ts";
import { pause, untilAborted } from "../../../../kit/scheduling/clock_waits.ts";
import { exclusive, objects } from "../mod.ts";
import { assertFails, never, range, setSuccessor, TestCluster } from "./_harness.ts";
import { MOVES } from "./_harness_moves.ts";

/** Objects whose `ask` waits for a slow service, and returns where it ran unless it was aborted. */
async function chats(count = 3) {
  const fired = [];
  const env = await new TestCluster(({ storage, signal, alarm }, { name, sleep }) => ({
    async ask(ms) {
      await sleep(ms);
      storage.append(ms);
      return signal.aborted ? "aborted" : name;
    },
    async askTwice(ms) {
      const k = env.members.find((member) => member.name === name).get("k");
      return [await k.ask(ms), await k.ask(ms)];
    },
    write: () => storage.append(0),
    stored: () => storage.size,
    hang: never,
    async fetch() {
      await sleep(10_000);
      const pull = (body) =>
        sleep(1_000).then(() => (body.enqueue(Uint8Array.of(97)), body.close()));
      return new Response(new ReadableStream({ pull }));
    },
    plan: () => alarm("a", new Date(0)),
    alarm: () => (fired.push(name), sleep(10_000)),
  })).start(count);
  await env.k.stored();
  const timed = async (act) => {
    await env.advance(100);
    const startMs = env.nowMs;
    await act();
    return env.nowMs - startMs;
  };
  return { env, fired, timed };
}

describe("objects with slow handlers", () => {
  for (const [name, move] of Object.entries(MOVES)) {
    it(`a ${name} waits for a call and an alarm, and serves objects and locks meanwhile`, async () => {
      const { env, fired, timed } = await chats();
      await env.k.plan();
      const call = env.k.ask(15_000);
      const moved = timed(() => move(env));
      await env.advance(7_000);
      assertEquals(await env.k.ask(1), "m2");
      assertLess(await timed(() => exclusive(env.gateway.cluster, "k", () => {})), 500);
      assertEquals(await call, "m2");
      assertAlmostEquals(await moved, 15_000, 1_000);
      assertEquals([await env.k.stored(), fired], [2, ["m2"]]);
    });
  }

  it("the next call of a loop runs at the next owner, also if an object makes it", async () => {
    const { env } = await chats();
    const { cluster, get } = env.owner;
    const key = range(20).map(String).find((key) =>
      cluster.partition(key) !== cluster.partition("k")
    );
    await cluster.transferLeadership(key, "m2");
    const loops = [
      async () => [await get("k").ask(8_000), await get("k").ask(8_000)],
      () => get(key).askTwice(8_000),
    ];
    for (const loop of loops) {
      const calls = loop();
      await env.advance(500);
      await env.move(env.third);
      assertEquals(await calls, ["m2", "m1"]);
      await env.move(env.owner);
    }
  });

  it("a shutdown cuts a handler that hangs in time to hand off its data", async () => {
    const { env, timed } = await chats(2);
    await env.k.write();
    const call = assertFails(env.k.hang(), "ownerLost", "unknown");
    assertAlmostEquals(await timed(() => env.owner.cluster.close()), 22_500, 500);
    await call;
    assertEquals(await env.k.stored(), 1);
  });

  it("a shutdown waits for a call that began while a hook was ending", async () => {
    const { env } = await chats();
    const { runtime, sleep, cluster } = env.owner;
    runtime.leaderships.add(
      (_, { signal }) => untilAborted(signal).then(() => sleep(2_000)),
      "application",
    );
    await env.advance(10);
    const closed = cluster.close();
    await env.advance(1_000);
    assertEquals(await env.k.ask(10_000), "m2");
    await closed;
  });

  it("a gateway that closes waits for its calls", async () => {
    const { env, timed } = await chats();
    const call = env.third.get("k").ask(15_000);
    assertAlmostEquals(await timed(() => env.third.cluster.close()), 15_000, 500);
    assertEquals(await call, "m2");
  });

  it("a gateway that closes waits for the body of a late response", async () => {
    const { env, timed } = await chats();
    const text = env.third.get("k").fetch(new Request("http://localhost/")).then((one) =>
      one.text()
    );
    await timed(() => env.third.cluster.close());
    assertEquals(await text, "a");
  });

  for (const count of [1, 3]) {
    it(`a whole cluster of ${count} waits for a call before it closes`, async () => {
      const { env } = await chats(count);
      const call = env.k.ask(12_000);
      await env.advance(100);
      await Promise.all(env.members.map(({ cluster }) => cluster.close()));
      assertEquals(await call, env.owner.name);
    });
  }

  for (const [how, names] of [["move", "ab"], ["shutdown", "ab"], ["shutdown", "a"]]) {
    it(`with threads, a ${how} among ${names.length} members waits for a call`, async () => {
      const options = { thread: true, partitions: 1, drainTimeoutMs: 25_000 };
      const machines = await Machines.with(names, options);
      const [owner, other = owner] = machines.all.map(({ cluster, application }) => ({
        cluster,
        k: objects(cluster, "chat", ({ signal }) => ({
          ask: () => pause(application.clock, 8_000).then(() => signal.aborted),
        })).get("k"),
      })).sort((a, b) => b.cluster.isLeader("k") - a.cluster.isLeader("k"));
      const call = other.k.ask();
      await machines.advance(1_500);
      await machines.time.during(
        how === "move"
          ? owner.cluster.transferLeadership("k", other.cluster.self.name)
          : owner.cluster.close(),
      );
      assertEquals(await call, false);
    });
  }

  it("writes that are always in flight do not delay a move", async () => {
    const { env, timed } = await chats();
    const moved = timed(() => env.move(env.third));
    const writes = [];
    for (const _ of range(800)) writes.push(env.k.write(), await env.advance(0.5));
    assertLess(await moved, 200);
    await Promise.all(writes);
  });

  it("a move that is cancelled during the wait stops nothing", async () => {
    const { env } = await chats();
    const epoch = () => env.owner.runtime.leaderships.epochOf(env.owner.cluster.partition("k"));
    const [before, call] = [epoch(), env.k.ask(3_000)];
    for (const successor of [env.third.runtime.local.member, null]) {
      await env.advance(100);
      await env.during(setSuccessor(env, successor));
    }
    assertEquals([await call, await env.k.ask(1), epoch()], ["m2", "m2", before]);
  });

  for (const afterMs of [0, 500]) {
    it(`a leader that finds after ${afterMs} ms that it cannot serve does not wait`, async () => {
      const { env, timed } = await chats();
      const call = env.k.ask(2_000);
      const moved = timed(() => env.move(env.third));
      await env.advance(afterMs);
      env.owner.runtime.leaderships.markUrgent(env.owner.cluster.partition("k"));
      assertEquals(await call, "aborted");
      await moved;
    });
  }
});
