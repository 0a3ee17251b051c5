// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import express from "express";
import session from "express-session";
import { once } from "node:events";
import { get as httpGet } from "node:http";
import process from "node:process";
import { text } from "node:stream/consumers";
import { describe, it } from "node:test";
import { promisify } from "node:util";
import { Cluster } from "../cluster/mod.ts";
import { eventually } from "../cluster/coordination/etcd/client/_harness.ts";
import { clusterOf, range } from "../cluster/store/_harness.ts";
import { clients } from "../tests/support/callers.ts";
import { operation } from "../cluster/store/core/operation.ts";
import { runtimeOf } from "../cluster/store/wal/_harness.ts";
import { needs } from "../tests/_needs.ts";
import { Entries, storeKey } from "./_entries.ts";
import { fiveMembers, heldBytes, ODD_KEYS, serve } from "./_harness.ts";
import { sessionStore } from "./express-session.ts";

const MINUTE = 60_000;
const IDLE_MS = 10_000;

let shared;

/** One cluster for the tests that leave its members intact. It has no sessions. */
async function sharedCluster() {
  const cluster = await (shared ??= fiveMembers());
  await cluster.members[0].store("express-session").clear();
  return cluster;
}

/** One server with an application for each member, at `/0` to `/4`. */
async function site(members, cookie, options = {}) {
  const app = express();
  const slow = { meanwhile() {} };
  for (const [i, member] of members.entries()) {
    const store = sessionStore(member, options);
    const routes = express.Router()
      .use(session({ store, cookie, secret: "s", resave: false, saveUninitialized: false }))
      .get("/login", (req, res) => req.session.regenerate(() => res.send(req.session.user = "ada")))
      .get("/logout", (req, res) => req.session.destroy(() => res.send("")))
      .get("/become/:user/:next", (req, res) => {
        req.session.user = req.params.user;
        res.redirect(`/${req.params.next}/me`);
      })
      .get("/slow", async (req, res) => {
        if ("save" in req.query) await call(req.session, "save");
        if ("reload" in req.query) await call(req.session, "reload");
        await slow.meanwhile();
        res.send(req.session.page = `${req.session.page}+`);
      })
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
  return { ...server, get, slow };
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

  it("does not write back a session that ended during a slow request", async () => {
    const { members } = await clusterOf("abcde");
    await using browser = await site(members, { maxAge: MINUTE });
    const store = sessionStore(members[3]);
    for (const path of ["/1/slow", "/1/slow?save", "/1/slow?reload"]) {
      for (const end of [() => browser.get("/2/logout"), () => call(store, "clear")]) {
        await browser.get("/0/login");
        browser.slow.meanwhile = end;
        await browser.get(path);
        assertEquals([await browser.get("/4/me"), await call(store, "length")], ["nobody", 0]);
      }
    }
    await browser.get("/1/slow?save"); // a new session, cleared after its first save
    assertEquals(await call(store, "length"), 0);
  });

  it("stores each change of a session, and restarts its idle time", async () => {
    const { world, members } = await clusterOf("abcde");
    await using browser = await site(members, { maxAge: 5_000 });
    for (const i of [1, 2, 3]) {
      assertEquals(await browser.get(`/${i}/slow`), `undefined${"+".repeat(i)}`);
      await world.advance(4_000);
    }
    await world.advance(2_000);
    assertEquals(await browser.get("/0/slow"), "undefined+");
  });

  for (
    const [by, cookie, options] of [
      ["maxAge", { maxAge: IDLE_MS }],
      ["ttlMs", {}, { ttlMs: IDLE_MS }],
    ]
  ) {
    it(`ends a session that was idle for ${by}, and frees it`, async () => {
      const { world, members } = await sharedCluster();
      await using browser = await site(members, cookie, options);
      await browser.get("/0/login");
      for (const i of [1, 2, 2]) {
        await world.advance(IDLE_MS - 500);
        assertEquals(await browser.get(`/${i}/me`), "ada");
      }
      await world.advance(IDLE_MS + 3_000);
      assertEquals(heldBytes(members, "express-session"), 0);
      assertEquals(await browser.get("/4/me"), "nobody");
    });
  }
});

describe("sessionStore's redirects", needs("net", "env", "read"), () => {
  /** Follows no redirect. `events` has the store's finished writes, the first output and errors. */
  async function site() {
    const [member] = (await sharedCluster()).members;
    const events = [];
    const store = sessionStore(member);
    const originals = { set: Entries.prototype.set, replace: Entries.prototype.replace };
    for (const [name, original] of Object.entries(originals)) {
      Entries.prototype[name] = function (...args) {
        return original.apply(this, args).finally(() => events.push("stored"));
      };
    }
    let handler;
    const server = await serve(
      express()
        .use((_req, res, next) => {
          for (const method of ["write", "end"]) {
            const original = res[method];
            res[method] = (...args) => {
              if (!events.includes("sent")) events.push("sent");
              return original.apply(res, args);
            };
          }
          next();
        })
        .use(session({ store, secret: "s", resave: false, saveUninitialized: false }))
        .use((req, res) => handler(req, res))
        .use((error, _req, _res, _next) => failure.resolve(error)),
    );
    const failure = Promise.withResolvers();
    let cookie = "";
    async function visit(change, after = () => {}) {
      handler = async (req, res) => (await change(req), res.redirect("/next"), after(res));
      const response = await fetch(server.url, { headers: { cookie }, redirect: "manual" });
      cookie = response.headers.get("set-cookie")?.split(";")[0] ?? cookie;
      assertEquals([response.status, await response.text()], [302, "Found. Redirecting to /next"]);
      return events.splice(0);
    }
    return {
      visit,
      async request(respond) {
        handler = respond;
        await (await fetch(server.url, { redirect: "manual" })).text();
      },
      failure: failure.promise,
      users: async () => Object.values(await call(store, "all")).map(({ user }) => user),
      [Symbol.asyncDispose]() {
        Object.assign(Entries.prototype, originals);
        return server[Symbol.asyncDispose]();
      },
    };
  }

  it("wait for one write of a new, changed, regenerated or reloaded session", async () => {
    await using browser = await site();
    for (const [user, method] of [["new"], ["changed"], ["ada", "regenerate"], ["bob", "reload"]]) {
      const events = await browser.visit(async (req) => {
        if (method) await call(req.session, method);
        req.session.user = user;
      });
      assertEquals([events, await browser.users()], [["stored", "sent"], [user]]);
    }
  });

  it("write no session that is empty, already saved, unchanged or destroyed", async () => {
    await using browser = await site();
    assertEquals(await browser.visit(() => {}), ["sent"]);
    const save = (req) => call(Object.assign(req.session, { user: "ada" }), "save");
    assertEquals(await browser.visit(save), ["stored", "sent"]);
    assertEquals(await browser.visit(() => {}), ["sent"]);
    assertEquals(await browser.visit((req) => call(req.session, "destroy")), ["sent"]);
    assertEquals(await browser.users(), []);
  });

  it("store what later middleware changes at the end, also after a regeneration", async () => {
    await using browser = await site();
    await browser.visit(async (req) => {
      const end = req.res.end.bind(req.res);
      req.res.end = (...args) => (req.session.user = "bob", end(...args));
      await call(req.session, "regenerate");
      req.session.user = "ada";
    });
    assertEquals(await browser.users(), ["bob"]);
  });

  it("count as answered while they wait, and ignore a second end", async () => {
    await using browser = await site();
    let headersSent;
    const events = await browser.visit((req) => req.session.user = "ada", (res) => {
      headersSent = res.headersSent;
      res.end("again");
    });
    assertEquals([headersSent, events], [true, ["stored", "sent"]]);
  });

  it("include every status that a browser follows, and no other", async () => {
    await using browser = await site();
    const held = [];
    for (const status of [200, 300, 301, 302, 303, 304, 307, 308, 400]) {
      await browser.request((req, res) => {
        req.session.user = "ada";
        // express-session saves within `end`, unless that is held back.
        let isSaving = false;
        const save = req.session.save.bind(req.session);
        req.session.save = (callback) => (isSaving = true, save(callback));
        res.status(status).end();
        if (!isSaving) held.push(status);
      });
    }
    assertEquals(held, [301, 302, 303, 307, 308]);
  });

  it("throw only once for a session that is not JSON, as with any store", async () => {
    await using browser = await site();
    const errors = [];
    await assertRejects(() =>
      browser.request((req, res) => {
        req.session.id64 = 1n;
        for (const status of [302, 500]) {
          try {
            res.status(status).end();
          } catch (error) {
            errors.push([status, error.name]);
          }
        }
        req.socket.destroy();
      })
    );
    assertEquals(errors, [[302, "TypeError"]]);
  });

  it("pass a failed write to the error handler", async () => {
    await using browser = await site();
    await browser.visit(async (req) => {
      await call(req.session, "regenerate");
      req.session.user = "x".repeat(2 ** 24);
    });
    assertEquals([(await browser.failure).reason, await browser.users()], ["tooLarge", []]);
  });
});

describe("sessionStore on real sockets", needs("net", "env", "read", "sys"), () => {
  it(
    "has a new or changed session on every copy when a redirect arrives",
    { timeout: 120_000 },
    async () => {
      const options = { listen: "127.0.0.1:0", partitions: 3, logger: false };
      await using a = await Cluster.join(options);
      await using b = await Cluster.join({ ...options, seeds: [a.self.addr] });
      await using c = await Cluster.join({ ...options, seeds: [a.self.addr] });
      await eventually(() => {
        assert(runtimeOf(a).state.partitions.every(({ inSync }) => inSync.length === 3));
        for (const member of [a, b, c]) {
          assert(member.partitions.some(({ id }) => member.leadership(id)));
        }
      });
      await using server = await site([a, b, c], {});
      // Like a browser, it follows a redirect as soon as the headers have arrived.
      const visit = async (path, cookie = "") =>
        (await once(httpGet(server.url + path, { headers: { cookie } }), "response"))[0];
      const lost = [];
      for (const i of range(54)) {
        let cookie;
        for (const user of ["new", "changed"]) {
          const redirect = await visit(`/${i % 3}/become/${user}/${Math.floor(i / 3) % 3}`, cookie);
          cookie ??= redirect.headers["set-cookie"][0].split(";")[0];
          const seen = await text(await visit(redirect.headers.location, cookie));
          await text(redirect);
          if (seen !== user) lost.push(user);
        }
      }
      assertEquals(lost, []);
    },
  );
});

describe("sessionStore with Fastify", needs("net", "env", "read", "sys"), () => {
  async function site() {
    // Fastify needs permissions to load.
    const { default: Fastify } = await import("fastify");
    const { default: cookiePlugin } = await import("@fastify/cookie");
    const { default: sessionPlugin } = await import("@fastify/session");
    const { world, members } = await sharedCluster();
    const slow = { meanwhile() {} };
    const apps = members.slice(0, 2).map((member) =>
      Fastify()
        .register(cookiePlugin)
        .register(sessionPlugin, {
          store: sessionStore(member),
          secret: "s".repeat(32),
          saveUninitialized: false,
          cookie: { secure: false, maxAge: IDLE_MS },
        })
        .get("/login/:user", async (request) => {
          await request.session.regenerate();
          return request.session.user = request.params.user;
        })
        .get("/logout", (request) => request.session.destroy().then(() => ""))
        .get("/slow", async (request) => (await slow.meanwhile(), request.session.page = "slow"))
        .get("/me", (request) => request.session.user ?? "nobody")
    );
    async function get(i, url, cookie = "") {
      const { statusCode, body, headers } = await apps[i].inject({ url, headers: { cookie } });
      assertEquals(statusCode, 200, body);
      return { body, cookie: headers["set-cookie"]?.split(";")[0] };
    }
    return { world, slow, get };
  }

  it("shares a login until it has been idle for maxAge", async () => {
    const { world, get } = await site();
    const { cookie } = await get(0, "/login/ada");
    for (const [idleMs, user] of [[7_000, "ada"], [7_000, "ada"], [12_000, "nobody"]]) {
      await world.advance(idleMs);
      assertEquals((await get(1, "/me", cookie)).body, user);
    }
  });

  it("lets no slow request undo a logout or a new login", async () => {
    const { slow, get } = await site();
    for (const [path, user] of [["/logout", "nobody"], ["/login/bob", "bob"]]) {
      const { cookie } = await get(0, "/login/ada");
      let next;
      slow.meanwhile = async () => next = await get(1, path, cookie);
      assertEquals((await get(0, "/slow", cookie)).cookie, "sessionId=");
      assertEquals((await get(0, "/me", cookie)).body, "nobody");
      assertEquals((await get(0, "/me", next.cookie)).body, user);
    }
  });
});

describe("sessionStore's renewals", needs("net", "env", "read"), () => {
  for (const [touchAfterMs, slackMs] of [[undefined, 1_000], [3_000, 3_000], [MINUTE, 6_000]]) {
    it(`with touchAfterMs ${touchAfterMs} write every ${slackMs} ms, and expire at most that late`, async () => {
      const { world, members } = await sharedCluster();
      await using browser = await site(members, { maxAge: MINUTE }, { touchAfterMs });
      await browser.get("/0/login");
      const [id] = Object.keys(await call(sessionStore(members[0]), "all"));
      const expiries = new Set();
      const { wallMs } = runtimeOf(members[0]);
      const startMs = wallMs();
      for (const i of range(20)) {
        await world.advance(slackMs / 5);
        const sentMs = wallMs();
        await browser.get(`/${i % 5}/me`);
        const expiresMs = +(await members[0].store("express-session").entry(id)).expiresAt;
        assert(expiresMs >= sentMs + MINUTE && expiresMs <= wallMs() + MINUTE + slackMs);
        expiries.add(expiresMs);
      }
      assert(expiries.size <= (wallMs() - startMs) / slackMs + 2, `${expiries.size} writes`);
    });
  }
});

describe("sessionStore", () => {
  const data = { cookie: { originalMaxAge: MINUTE }, user: "ada" };

  it("lists, counts and clears sessions with long and odd ids, for its name only", async () => {
    const { members } = await sharedCluster();
    const [a, b] = members.map((member) => sessionStore(member));
    const admins = sessionStore(members[2], { name: "admins" });
    await call(admins, "set", "id", data);
    for (const id of ODD_KEYS) await call(a, "set", id, data);
    for (const id of ODD_KEYS) assertEquals(await call(b, "get", id), data);
    assertEquals(Object.keys(await call(b, "all")).sort(), ODD_KEYS.toSorted());
    await call(b, "clear");
    assertEquals([await call(a, "length"), await call(admins, "length")], [0, 1]);
  });

  it("shows another member a write once the leader has it, even a partition's first", async () => {
    const { members } = await fiveMembers();
    const leader = members.find((member) => member.isLeader("id"));
    const writer = members.find((member) => member !== leader);
    const [here, there] = [writer, leader].map((member) => sessionStore(member));
    const { data: plane } = runtimeOf(writer);
    for (const user of ["new", "changed"]) {
      const changed = Object.assign(await call(here, "get", "id") ?? { ...data }, { user });
      const saved = call(here, "set", "id", changed);
      // This read follows the write on its connection, and waits for nothing.
      await (clients.of
        ? writer.store("other").get("id", { from: "leader" })
        : new Promise((resolve, reject) =>
          plane.route(writer.partition("id"), operation("get", "other"), { resolve, reject })
        ));
      assertEquals((await call(there, "get", "id"))?.user, user);
      await saved;
    }
  });

  it("reads and writes the format of 0.2.0, also under a hashed id", async () => {
    const [member] = (await sharedCluster()).members;
    const [store, raw] = [sessionStore(member), member.store("express-session")];
    for (const id of ["id", "i".repeat(2_000)]) {
      const stored = (user) => {
        const json = JSON.stringify({ ...data, user });
        return id === "id" ? json : [id, json];
      };
      await raw.set(storeKey(id), stored("ada"));
      const read = Object.assign(await call(store, "get", id), { user: "bob" });
      await call(store, "set", id, read);
      assertEquals(await raw.get(storeKey(id)), stored("bob"));
      await call(store, "compareAndSet", id, id, data);
      assertEquals(await raw.get(storeKey(id)), stored("ada"));
      read.cookie.originalMaxAge = 0;
      await call(store, "set", id, read);
      assertEquals(await raw.get(storeKey(id)), undefined);
    }
  });

  it("does not bring back a destroyed session when a slow request touches it", async () => {
    const [a, b] = (await sharedCluster()).members.map((member) => sessionStore(member));
    await call(a, "set", "id", data);
    await call(b, "destroy", "id");
    await call(a, "touch", "id", data);
    assertEquals(await call(a, "get", "id"), null);
  });

  it("deletes a session whose cookie was expired, but not one whose stored date is stale", async () => {
    const store = sessionStore((await sharedCluster()).members[0]);
    const expires = new Date(Date.now() - 1_000);
    for (const [originalMaxAge, count] of [[MINUTE, 1], [-1_000, 0], [MINUTE, 1], [null, 0]]) {
      await call(store, "set", "id", { cookie: { expires, originalMaxAge } });
      assertEquals(await call(store, "length"), count);
    }
  });

  it("returns promises without a callback", async () => {
    const store = sessionStore((await sharedCluster()).members[0]);
    session({ store, secret: "s", resave: false, saveUninitialized: false });
    await Promise.all(["a", "b", "c"].map((id) => store.set(id, data)));
    await store.compareAndSet("a", "a", { ...data, user: "bob" });
    await store.touch("a", data);
    assertEquals([(await store.get("a")).user, (await store.load("a")).user], ["bob", "bob"]);
    await store.destroy("a");
    const request = { sessionID: "b" };
    await store.regenerate(request);
    assert(request.session.id !== "b");
    assertEquals([await store.get("a"), await store.load("a")], [null, undefined]);
    assertEquals([Object.keys(await store.all()), await store.length()], [["c"], 1]);
    await store.clear();
    assertEquals(await store.length(), 0);
  });

  it("rejects without a callback, and warns only if nobody awaits", async () => {
    const store = sessionStore((await sharedCluster()).members[0]);
    const warning = once(process, "warning");
    await assertRejects(async () => await store.set("id", { ...data, count: 1n }), TypeError);
    await store.set("id", { ...data, count: 1n }).catch(() => {});
    await assertRejects(() => Promise.all([store.compareAndSet("id", "id", data)]), Error, "ended");
    store.set("id", { toJSON: () => assert(false, "unawaited") });
    assertEquals((await warning)[0].message, "unawaited");
  });

  it("passes errors to the callback, and turns the rest into warnings", async () => {
    const [member] = (await sharedCluster()).members;
    const store = sessionStore(member);
    await assertRejects(() => call(store, "set", "id", { ...data, count: 1n }), TypeError);
    let calls = 0;
    store.get("id", () => {
      throw new Error(`call ${++calls}`);
    });
    assertEquals((await once(process, "warning"))[0].message, "call 1");
    store.set("id", { ...data, text: "x".repeat(2 ** 24) });
    assertEquals([(await once(process, "warning"))[0].reason, calls], ["tooLarge", 1]);
    assertThrows(() => sessionStore(member, { touchAfterMs: -1 }), RangeError, "touchAfterMs");
    assertThrows(() => sessionStore(member, { ttlMs: 0 }), RangeError, "above 0");
  });
});
