import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import express from "express";
import session from "express-session";
import { once } from "node:events";
import process from "node:process";
import { describe, it } from "node:test";
import { promisify } from "node:util";
import { range } from "../store/_harness.ts";
import { runtimeOf } from "../store/wal/_harness.ts";
import { needs } from "../tests/_needs.ts";
import { fiveMembers, heldBytes, ODD_KEYS, serve } from "./_harness.ts";
import { sessionStore } from "./express-session.ts";

const MINUTE = 60_000;

/** One server with an application for each member, at `/0` to `/4`. */
async function site(members, cookie, options = {}) {
  const app = express();
  for (const [i, member] of members.entries()) {
    const store = sessionStore(member, options);
    const routes = express.Router()
      .use(session({ store, cookie, secret: "s", resave: false, saveUninitialized: false }))
      .get("/login", (req, res) => req.session.regenerate(() => res.send(req.session.user = "ada")))
      .get("/logout", (req, res) => req.session.destroy(() => res.send("")))
      .get("/me", (req, res) => res.send(req.session.user ?? "nobody"));
    app.use(`/${i}`, routes);
  }
  const server = await serve(app);
  let jar = "";
  async function get(path) {
    const response = await fetch(server.url + path, { headers: { cookie: jar } });
    jar = response.headers.get("set-cookie")?.split(";")[0] ?? jar;
    return await response.text();
  }
  return { ...server, get };
}

const call = (store, method, ...args) => promisify(store[method]).call(store, ...args);

describe("sessionStore with Express", needs("net", "env", "read"), () => {
  it("keeps a login through the crashes of two members, until the logout", async () => {
    const { world, members } = await fiveMembers();
    await using browser = await site(members, { maxAge: 30 * MINUTE });
    await browser.get("/0/login");
    const [id] = Object.keys(await call(sessionStore(members[0]), "all"));
    let alive = [...members.keys()];
    for (const _ of [1, 2]) {
      const { name } = members[alive[0]].leader(id);
      world.crash(name);
      alive = alive.filter((i) => members[i].self.name !== name);
      for (const i of alive) assertEquals(await browser.get(`/${i}/me`), "ada");
      await world.advance(70_000);
    }
    await browser.get(`/${alive[0]}/logout`);
    assertEquals(await browser.get(`/${alive[1]}/me`), "nobody");
  });

  for (
    const [by, cookie, options] of [["maxAge", { maxAge: MINUTE }], ["ttlMs", {}, {
      ttlMs: MINUTE,
    }]]
  ) {
    it(`ends a session that was idle for ${by}, and frees it`, async () => {
      const { world, members } = await fiveMembers();
      await using browser = await site(members, cookie, options);
      await browser.get("/0/login");
      for (const i of [1, 2, 2]) {
        await world.advance(MINUTE - 500);
        assertEquals(await browser.get(`/${i}/me`), "ada");
      }
      await world.advance(MINUTE + 3_000);
      assertEquals(heldBytes(members, "express-session"), 0);
      assertEquals(await browser.get("/4/me"), "nobody");
    });
  }
});

describe("sessionStore's renewals", needs("net", "env", "read"), () => {
  it("write once a second, and keep the expiry between maxAge and a second more", async () => {
    const { world, members } = await fiveMembers();
    await using browser = await site(members, { maxAge: MINUTE });
    await browser.get("/0/login");
    const [id] = Object.keys(await call(sessionStore(members[0]), "all"));
    const expiries = new Set();
    const { wallMs } = runtimeOf(members[0]);
    const startMs = wallMs();
    for (const i of range(20)) {
      await world.advance(200);
      const sentMs = wallMs();
      await browser.get(`/${i % 5}/me`);
      const expiresMs = +(await members[0].store("express-session").entry(id)).expiresAt;
      assert(expiresMs >= sentMs + MINUTE && expiresMs <= wallMs() + MINUTE + 1_000);
      expiries.add(expiresMs);
    }
    assert(expiries.size <= (wallMs() - startMs) / 1_000 + 2, `${expiries.size} writes`);
  });
});

describe("sessionStore", () => {
  const data = { cookie: { originalMaxAge: MINUTE }, user: "ada" };

  it("lists, counts and clears sessions with long and odd ids, for its name only", async () => {
    const { members } = await fiveMembers();
    const [a, b] = members.map((member) => sessionStore(member));
    const admins = sessionStore(members[2], { name: "admins" });
    await call(admins, "set", "id", data);
    for (const id of ODD_KEYS) await call(a, "set", id, data);
    for (const id of ODD_KEYS) assertEquals(await call(b, "get", id), data);
    assertEquals(Object.keys(await call(b, "all")).sort(), ODD_KEYS.toSorted());
    await call(b, "clear");
    assertEquals([await call(a, "length"), await call(admins, "length")], [0, 1]);
  });

  it("does not bring back a destroyed session when a slow request touches it", async () => {
    const [a, b] = (await fiveMembers()).members.map((member) => sessionStore(member));
    await call(a, "set", "id", data);
    await call(b, "destroy", "id");
    await call(a, "touch", "id", data);
    assertEquals(await call(a, "get", "id"), null);
  });

  it("deletes a session whose cookie was expired, but not one whose stored date is stale", async () => {
    const store = sessionStore((await fiveMembers()).members[0]);
    const expires = new Date(Date.now() - 1_000);
    for (const [originalMaxAge, count] of [[MINUTE, 1], [-1_000, 0], [MINUTE, 1], [null, 0]]) {
      await call(store, "set", "id", { cookie: { expires, originalMaxAge } });
      assertEquals(await call(store, "length"), count);
    }
  });

  it("passes errors to the callback, and turns the rest into warnings", async () => {
    const [member] = (await fiveMembers()).members;
    const store = sessionStore(member);
    await assertRejects(() => call(store, "set", "id", { ...data, count: 1n }), TypeError);
    let calls = 0;
    store.get("id", () => {
      throw new Error(`call ${++calls}`);
    });
    assertEquals((await once(process, "warning"))[0].message, "call 1");
    store.set("id", { ...data, text: "x".repeat(2 ** 21) });
    assertEquals([(await once(process, "warning"))[0].reason, calls], ["tooLarge", 1]);
    assertThrows(() => sessionStore(member, { ttlMs: 0 }), RangeError, "above 0");
  });
});
