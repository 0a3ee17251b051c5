// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import express from "express";
import { rateLimit } from "express-rate-limit";
import { Hono } from "hono";
import { rateLimiter } from "hono-rate-limiter";
import { describe, it } from "node:test";
import { Machines } from "../cluster/acceptance/_harness.ts";
import { Cluster } from "../cluster/mod.ts";
import { range } from "../cluster/store/_harness.ts";
import { needs } from "../tests/_needs.ts";
import { fiveMembers, heldBytes, ODD_KEYS, serve } from "./_harness.ts";
import { rateLimitStore } from "./rate-limit.ts";

const windowMs = 60_000;

/** Sends requests at once, and counts the responses by status. */
async function statuses(count, send) {
  const counts = {};
  await Promise.all(
    range(count).map(async (i) => {
      const response = await send(i);
      await response.text();
      counts[response.status] = (counts[response.status] ?? 0) + 1;
    }),
  );
  return counts;
}

function initialized(member, options, limit = 1) {
  const store = rateLimitStore(member, options);
  store.init({ windowMs, limit });
  return store;
}

describe("rateLimitStore on a member with a wrong clock", () => {
  for (const [byMs, weight] of [[3_600_000, 1], [-3_600_000, 0]]) {
    it(`ends windows on time at ${byMs} ms and weight ${weight}`, async () => {
      const world = await Machines.with("ab");
      const { cluster: c, sim, started } = world.start("c", { weight });
      sim.setWall(byMs);
      await world.time.during(started);
      const stores = [0, 0.5].map((tolerance) => initialized(c, { tolerance }, 100));
      await world.time.during(stores[0].increment("first"));
      for (let round = 0; round < 2; round++) {
        await world.advance(windowMs + 2_000);
        const hits = stores.flatMap((store) =>
          range(12).map(async (key) => {
            const { totalHits, resetTime } = await store.increment(key);
            return [totalHits, Math.round((resetTime - Date.now()) / windowMs)];
          })
        );
        assertEquals(await world.time.during(Promise.all(hits)), hits.map(() => [1, 1]));
      }
    });
  }
});

describe("rateLimitStore with the libraries", needs("net", "env", "read"), () => {
  it("lets exactly the limit pass each of two stacked Express limiters", async () => {
    const { world, members } = await fiveMembers();
    const errors = [];
    const logger = { warn: (error) => errors.push(error), error: (error) => errors.push(error) };
    const app = express();
    for (const [i, member] of members.entries()) {
      const limiter = () =>
        rateLimit({ windowMs, limit: 30, logger, store: rateLimitStore(member) });
      app.get(`/${i}`, limiter(), limiter(), (_req, res) => res.send("ok"));
    }
    await using server = await serve(app);
    const burst = () => statuses(100, (i) => fetch(`${server.url}/${i % 5}`));
    assertEquals(await burst(), { 200: 30, 429: 70 });
    await world.advance(windowMs);
    assertEquals(await burst(), { 200: 30, 429: 70 });
    assertEquals(errors, []);
  });

  it("tells a client to retry within the window, also in virtual time", async () => {
    const { world, members: [member] } = await fiveMembers();
    const options = () => ({ windowMs, limit: 1, store: rateLimitStore(member) });
    const hono = new Hono().use(rateLimiter({ ...options(), keyGenerator: () => "ada" }));
    await using server = await serve(express().use(rateLimit(options())));
    for (const send of [() => hono.request("/"), () => fetch(server.url)]) {
      await (await send()).text();
      await world.advance(20_000);
      const response = await send();
      await response.text();
      const seconds = Number(response.headers.get("retry-after"));
      assert(response.status === 429 && seconds > 30 && seconds <= 40, `${seconds}`);
    }
  });

  it("reports the exact end of a window on the system's clock", async () => {
    await using member = await Cluster.join({ listen: "127.0.0.1:0", logger: false });
    const { resetTime } = await initialized(member, { name: "api" }).increment("ada");
    assertEquals(resetTime, (await member.store("api").entry("ada")).expiresAt);
  });

  it("lets exactly the limit pass Hono while the key's leader crashes", async () => {
    const { world, members } = await fiveMembers();
    const { name } = members[0].leader("ada");
    const apps = members.filter(({ self }) => self.name !== name).map((member) =>
      new Hono()
        .use(rateLimiter({
          windowMs,
          limit: 150,
          keyGenerator: () => "ada",
          store: rateLimitStore(member),
        }))
        .get("/", (c) => c.text("ok"))
    );
    const send = (i) => apps[i % 4].request("/");
    assertEquals(await statuses(100, send), { 200: 100 });
    const interrupted = statuses(100, async (i) => {
      const response = await send(i);
      if (i === 0) world.crash(name);
      return response;
    });
    assertEquals(await interrupted, { 200: 50, 429: 50 });
  });
});

describe("rateLimitStore", () => {
  it("keeps the window's end, takes hits back down to 0, and frees the counter", async () => {
    const { world, members } = await fiveMembers();
    const [a, b] = members.map((member) => initialized(member, { name: "api" }));
    const shown = (
      { totalHits, resetTime },
    ) => [totalHits, Math.round((resetTime - Date.now()) / 5_000) * 5_000];
    assertEquals(shown(await a.increment("ada")), [1, windowMs]);
    await world.advance(windowMs / 2);
    assertEquals(shown(await b.increment("ada")), [2, windowMs / 2]);
    await Promise.all([a, b, a].map((store) => store.decrement("ada")));
    assertEquals(shown(await b.get("ada")), [0, windowMs / 2]);
    await world.advance(windowMs / 2 + 2_000);
    await a.decrement("ada");
    assertEquals(await b.get("ada"), undefined);
    await world.advance(1_000); // followers learn of the last commit
    assertEquals(heldBytes(members, "api"), 0);
    assertEquals((await a.increment("ada")).totalHits, 1);
  });

  it("takes requests back as fast as it counts them", async () => {
    const stores = (await fiveMembers()).members.map((member) => initialized(member));
    const decrements = [];
    let [sent, highest] = [0, 0];
    await Promise.all(
      range(8).map(async () => {
        while (sent < 400) {
          const store = stores[sent++ % 5];
          const { totalHits } = await store.increment("office");
          highest = Math.max(highest, totalHits);
          decrements.push(store.decrement("office"));
        }
      }),
    );
    await Promise.all(decrements);
    assert(highest <= 16, `the count reached ${highest}`);
    assertEquals((await stores[0].get("office")).totalHits, 0);
  });

  it("gives no credit for requests that are taken back after their window", async () => {
    const stores = (await fiveMembers()).members.map((member) => initialized(member));
    const [a] = stores;
    const decrements = [a, ...stores].map((store) => store.decrement("ada"));
    assertEquals((await a.increment("ada")).totalHits, 1);
    await Promise.all(decrements);
    for (const hits of [1, 2]) assertEquals((await a.increment("ada")).totalHits, hits);
  });

  it("shares counters by name, or else by settings and order", async () => {
    const [a, b] = (await fiveMembers()).members;
    const specs = [[{}, 5], [{}, 9], [{ name: "x" }, 5], [{ name: "y" }, 5]];
    const onA = [...specs, [{}, 5]].map((spec) => initialized(a, ...spec));
    const onB = specs.toReversed().map((spec) => initialized(b, ...spec)).toReversed();
    for (const store of onA) assertEquals((await store.increment("ada")).totalHits, 1);
    for (const store of onB) assertEquals((await store.increment("ada")).totalHits, 2);
    await onB[0].resetAll();
    await onB[2].resetKey("ada");
    const hits = await Promise.all(onA.map(async (store) => (await store.get("ada"))?.totalHits));
    assertEquals(hits, [undefined, 2, undefined, 2, 1]);
  });

  it("counts long, odd and non-string keys separately", async () => {
    const [a, b] = (await fiveMembers()).members.map((member) => initialized(member));
    for (const key of [...ODD_KEYS, "", 42, undefined]) {
      assertEquals(
        [(await a.increment(key)).totalHits, (await b.increment(key)).totalHits],
        [1, 2],
      );
    }
  });

  it("refuses uses that would limit nothing", async () => {
    const [member] = (await fiveMembers()).members;
    await assertRejects(() => rateLimitStore(member).increment("ada"), Error, "initialized");
    assertThrows(() => rateLimitStore(member).init({ windowMs: 0 }), RangeError, "above 0");
    assertThrows(() => range(33).map(() => initialized(member)), Error, "once at startup");
  });
});
