// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertNotEquals } from "@std/assert";
import { execFileSync } from "node:child_process";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { connect } from "node:net";
import { once } from "node:events";
import process from "node:process";
import { describe, it } from "node:test";
import { exits, startCommand } from "../../../cli/_harness.ts";
import { listen } from "../../../transport/server/listen.ts";
import { needs } from "../../../tests/_needs.ts";
import { eventually, formed, Machine, mainFile, report, serversOf } from "./_harness.ts";

const ALL = needs("posix", "net", "run", "read", "write", "env", "sys");
const SLOW = { timeout: 120_000 };

const count = async ({ url }) => await (await fetch(`${url}/count`)).text();
const meetingPlace = ({ tmp }) =>
  `${tmp}/${readdirSync(tmp).find((name) => name.startsWith("ck-cluster"))}`;

async function freeAddr() {
  await using server = await listen({ fetch: () => new Response() });
  return server.addr;
}

async function kill(server, signal = "SIGKILL") {
  process.kill(server.pid, signal);
  return (await server.process.ended).code;
}

/** A request that the server has begun. The returned function lets it go on, and gives the body. */
async function slowRequest({ url }) {
  const socket = connect(Number(new URL(url).port), "127.0.0.1").setEncoding("utf8");
  socket.write("POST /slow HTTP/1.0\r\ncontent-length: 1\r\n\r\n");
  await once(socket, "data");
  return async () => {
    const answer = once(socket, "data");
    socket.write("!");
    return (await answer)[0];
  };
}

describe("copies of a program", ALL, () => {
  it(
    "form one cluster that outlives the first, and that no other program joins",
    SLOW,
    async () => {
      await using machine = new Machine();
      symlinkSync(mainFile("server"), `${machine.tmp}/link.ts`);
      const three = await Promise.all([machine.start(), machine.start(), machine.start()]);
      const [a, b, c] = three.sort((x, y) => x.addr.localeCompare(y.addr));
      await formed(a, b, c);
      assertEquals([await count(a), await count(b), await count(c)], ["1", "2", "3"]);
      await eventually(async () => (await report(b)).holders.length === 3 * 8);

      const folder = meetingPlace(machine);
      for (const path of [folder, ...readdirSync(folder).map((name) => `${folder}/${name}`)]) {
        assertEquals(statSync(path).mode & 0o077, 0, path);
      }

      await kill(a);
      const others = await Promise.all([
        machine.start({}, mainFile("other")),
        machine.start({}, mainFile("server"), "cluster"),
      ]);
      for (const other of others) {
        assertNotEquals(other.addr, a.addr, "the survivors still dial that port");
        await formed(other);
      }
      const warnings = [b, ...others].map(({ process }) =>
        /(\w+)\.ts runs in this directory as a separate cluster.*createClient/.exec(process.output)
          ?.[1]
      );
      assertEquals(warnings, [undefined, "server_main", undefined]);

      rmSync(folder, { recursive: true }); // as a cleaner of temporary files does
      await eventually(() => existsSync(folder) && readdirSync(folder).length === 11);
      const d = await machine.start(
        {},
        "Deno" in globalThis ? undefined : `${machine.tmp}/link.ts`,
      );
      await formed(b, c, d);
      assertEquals(await count(d), "4");
    },
  );

  it("name each other if one has started before the other was registered again", SLOW, async () => {
    await using machine = new Machine();
    const a = await machine.start();
    process.kill(a.pid, "SIGSTOP");
    rmSync(meetingPlace(machine), { recursive: true });
    const b = await machine.start();
    process.kill(a.pid, "SIGCONT");
    for (const [one, other] of [[a, b], [b, a]]) {
      const reason = `the copy on port ${other.addr.split(":")[1]} is in a second cluster`;
      await eventually(async () => (await report(one)).reasons.join().includes(reason));
    }
    await kill(b);
    await eventually(async () => {
      const stored = readdirSync(meetingPlace(machine)).find((name) => name.endsWith(".secret"));
      const secret = readFileSync(`${meetingPlace(machine)}/${stored}`, "utf8").trim();
      const headers = { authorization: `Bearer ${secret}`, "x-forwarded-for": "192.0.2.1" };
      return (await fetch(`http://${a.addr}/cluster/status`, { headers })).ok;
    });
    await formed(a, await machine.start());
  });

  it(
    "form one cluster without Unix sockets and SQLite, despite a reused process id",
    SLOW,
    async () => {
      await using machine = new Machine();
      const tmp = `${machine.tmp}/${"x".repeat(100)}`; // too long for a socket
      mkdirSync(tmp);
      const start = () => machine.start({ TMPDIR: tmp }, mainFile("no_sqlite"));
      const [a, b] = [await start(), await start()];
      await formed(a, b);
      await Promise.all([kill(a), kill(b)]);
      const folder = meetingPlace({ tmp });
      const signs = readdirSync(folder).filter((name) => name.endsWith(".pid"));
      assertEquals(signs.length, 2);
      const reused = JSON.stringify({ pid: process.pid, began: "", boot: "", nonce: "" });
      for (const name of signs) writeFileSync(`${folder}/${name}`, reused);
      await formed(await start());
    },
  );

  it(
    "form one cluster when Bun has compiled them",
    { ...SLOW, skip: !("Bun" in globalThis) },
    async () => {
      await using machine = new Machine();
      const cwd = machine.tmp;
      execFileSync(
        process.execPath,
        ["build", "--compile", mainFile("server"), "--outfile", "app"],
        { cwd },
      );
      const copies = [1, 2].map(() =>
        startCommand([], { cwd, env: { TMPDIR: cwd } }, [`${cwd}/app`])
      );
      try {
        await Promise.all(copies.map((copy) => copy.writes("out", '"url"')));
        await formed(...copies.flatMap(serversOf));
      } finally {
        for (const copy of copies) copy.signal("SIGKILL");
        await Promise.all(copies.map(({ ended }) => ended));
      }
    },
  );

  it("form one cluster with gossip(), which also lets a drained copy exit", SLOW, async () => {
    await using machine = new Machine();
    const two = await Promise.all([1, 2].map(() => machine.start({ GOSSIP: "1", DRAIN: "idle" })));
    await formed(...two);
    assertEquals(await kill(two[0], "SIGTERM"), 0);
    assert(!two[0].process.out.includes("still runs"));
  });

  it("share a generated secret, which the CLI finds and a script is told of", SLOW, async () => {
    await using machine = new Machine();
    const [a, b] = await Promise.all([machine.start(), machine.start({ THREAD: "1" })]);
    await formed(a, b);
    assertEquals([await count(a), await count(b)], ["1", "2"]);
    for (const { config } of [await report(a), await report(b)]) {
      assertEquals([config.secret, config.encryption], [true, "required"]);
    }
    const place = { cwd: machine.tmp, env: { TMPDIR: machine.tmp } };
    const { out } = await exits(0, ["get", "visits", "all", "--url", b.addr], place);
    assertEquals(out.trim(), "2");

    const env = { CK_SEEDS: a.addr, CK_LISTEN: "127.0.0.1:0" };
    const files = await Promise.all([mainFile("server"), mainFile("client")].map(async (file) => {
      const { code, err } = await machine.spawn(env, file).ended;
      assertEquals(code, 1);
      return /needs the cluster's secret.* in (\S+\.secret)/.exec(err)[1];
    }));
    assertEquals(files[0], files[1]);
    const CK_SECRET = readFileSync(files[0], "utf8");
    const client = await machine.spawn({ ...env, CK_SECRET }, mainFile("client")).ended;
    assertEquals(client.out, "2\n");
    for (const { addr } of [a, b]) assertMatch(addr, /^127\.0\.0\.1:/);
  });

  it("let the CLI find their secret without --allow-ffi", {
    ...SLOW,
    skip: !("Deno" in globalThis),
  }, async () => {
    await using machine = new Machine();
    const flags = ["net", "read", "write", "env", "sys=uid"].map((name) => `--allow-${name}`);
    const a = await machine.start({}, mainFile("server"), ".", [...flags, "--no-prompt"]);
    await count(a);
    const place = { cwd: machine.tmp, env: { TMPDIR: machine.tmp } };
    const { out } = await exits(0, ["get", "visits", "all", "--url", a.addr], place);
    assertEquals(out.trim(), "1");
  });

  it("have no secret with CK_SECRET=false, and nor do those that join them", SLOW, async () => {
    await using machine = new Machine();
    const a = await machine.start({ CK_SECRET: "false", CK_DIR: "false" });
    const b = await machine.start();
    await formed(a, b);
    assertEquals((await report(b)).config.secret, false);
    assertMatch(b.process.out, /this copy has no secret/);
  });

  it("do not meet in a directory that others can write to", SLOW, async () => {
    await using machine = new Machine();
    await machine.start();
    chmodSync(meetingPlace(machine), 0o777);
    const { code, err } = await machine.spawn().ended;
    assertEquals(code, 1);
    assertMatch(err, /7946.*do not find each other, as .* is not private/);
  });

  it(
    "run alone without Deno's permissions",
    { ...SLOW, skip: !("Deno" in globalThis) },
    async () => {
      await using machine = new Machine();
      const narrow = ["--allow-net", "--allow-read", "--allow-env", "--no-prompt"];
      const enough = [...narrow, "--allow-write", "--allow-sys=uid"];
      const start = (flags) => machine.start({}, mainFile("server"), ".", flags);
      const alone = await start(narrow);
      await formed(...await Promise.all([start(enough), start(enough)]));
      await formed(alone);
    },
  );

  it("are configured by CK_ variables", SLOW, async () => {
    await using machine = new Machine();
    const addr = await freeAddr();
    const both = { CK_CLUSTER_NAME: "shop", CK_SEEDS: addr, CK_SECRET: "hush" };
    const advertised = addr.replace("127.0.0.1", "localhost");
    const servers = await Promise.all(["a", "b"].map((name) =>
      machine.start({
        ...both,
        CK_MEMBER: name,
        CK_DIR: `${machine.tmp}/${name}`,
        ...name === "a"
          ? { CK_LISTEN: addr, CK_ADVERTISE: advertised }
          : { CK_LISTEN: "127.0.0.1:0" },
      })
    ));
    await formed(...servers);
    const { name, clusterName, advertiseAddr, secret, discovery } =
      (await report(servers[0])).config;
    assertEquals(
      [name, clusterName, advertiseAddr, secret, discovery],
      ["a", "shop", advertised, true, undefined],
    );
    assert(existsSync(`${machine.tmp}/b/member.json`));
  });
});

describe("workers of node:cluster", ALL, () => {
  it("form one cluster", SLOW, async () => {
    await using machine = new Machine();
    const primary = machine.spawn({ WORKERS: "3" });
    await eventually(() => serversOf(primary).length === 3);
    await formed(...serversOf(primary));
    assertEquals(new Set(serversOf(primary).map(({ addr }) => addr)).size, 3);
  });

  it("wait for the worker that has their fixed port", SLOW, async () => {
    await using machine = new Machine();
    const first = await machine.start({ WORKERS: "1", CK_LISTEN: await freeAddr() });
    first.process.stdin.write("fork\n");
    await first.process.writes("out", "is in use: waiting");
    process.kill(first.pid, "SIGINT");
    assertEquals((await eventually(() => serversOf(first.process)[1])).addr, first.addr);
  });

  const skip = "Deno" in globalThis; // it starts no threads in these workers
  it("wait for their port with a thread too", { ...SLOW, skip }, async () => {
    await using machine = new Machine();
    await using holder = await listen({ fetch: () => new Response() });
    const primary = machine.spawn({ WORKERS: "1", THREAD: "1", CK_LISTEN: holder.addr });
    await primary.writes("out", "is in use: waiting");
    await holder[Symbol.asyncDispose]();
    assertEquals((await eventually(() => serversOf(primary)[0])).addr, holder.addr);
  });
});

describe("a program that drains on SIGTERM", ALL, () => {
  for (const [name, env] of [["", {}], [", with TLS", { TLS: "1" }]]) {
    it(`keeps its calls after the handoff, and then exits${name}`, SLOW, async () => {
      await using machine = new Machine();
      const [a, b, c] = await Promise.all(
        ["1", "idle", "idle"].map((DRAIN) => machine.start({ DRAIN, ...env })),
      );
      await formed(a, b, c);
      assertEquals(await count(b), "1");
      const finish = await slowRequest(a);
      process.kill(a.pid, "SIGTERM");
      await eventually(async () => !(await report(b)).holders.includes(a.addr));
      assertEquals(await finish(), "2");
      assertEquals((await a.process.ended).code, 0);
      assertMatch(a.process.out, /"last":3/);
      assert(!a.process.out.includes("still runs"));
      await formed(b, c);
      assertEquals(await count(c), "4");
      assertEquals(await Promise.all([b, c].map((one) => kill(one, "SIGTERM"))), [0, 0]);
      for (const one of [b, c]) assert(!/still runs|waits up to/.test(one.process.out));
    });
  }

  for (const env of [{ DRAIN: "1" }, { DRAIN: "close" }, { DRAIN: "1", THREAD: "1" }]) {
    it(`keeps its calls as the only member (${new URLSearchParams(env)})`, SLOW, async () => {
      await using machine = new Machine();
      const only = await machine.start(env);
      assertEquals(await kill(only, "SIGTERM"), 0);
      assertMatch(only.process.out, /"last":1/);
      assert(!only.process.out.includes("still runs"));
    });
  }
});
