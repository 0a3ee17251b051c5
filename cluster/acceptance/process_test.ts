// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { Hono } from "hono";
import { mkdtemp, readdir, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { describe, it } from "node:test";
import { needs } from "../../tests/_needs.ts";
import { listen } from "../../transport/server/listen.ts";
import { Cluster } from "../cluster.ts";
import { gossip, raft } from "../coordination/embedded.ts";
import { eventually, Program, thisRuntime } from "../../tests/support/program.ts";
import { testTls } from "../http/_harness.ts";

const logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };

/** Sends one signal for each line that the program prints. @returns Those lines, and how it ended. */
async function signalled(mode: string, signals: NodeJS.Signals[]): Promise<string> {
  const file = new URL("./testdata/signals_main.ts", import.meta.url);
  const child: Program = new Program([...thisRuntime(), file, mode], {
    echoErrors: true,
    onLine: () => signals.length > 0 && child.signal(signals.shift()!),
  });
  const { out, code } = await child.endWithin(50_000);
  return `${out.replaceAll("\n", " ")}${code}`;
}

const PROCESSES = needs("posix", "net", "run", "read", "write", "env", "sys");

describe("a member on a real machine", PROCESSES, () => {
  it("a signal closes it, then ends the process unless the program listens; a second SIGINT does not wait", async () => {
    assertEquals(
      await Promise.all([
        signalled("plain", ["SIGTERM"]),
        signalled("listens", ["SIGTERM"]),
        signalled("hangs", ["SIGINT", "SIGINT"]),
      ]),
      ["ready ending saved SIGTERM", "ready ending saved 0", "ready ending SIGINT"],
    );
  });

  it("a signal that the program emits without its name closes it", async () => {
    assertEquals(await signalled("emits", []), "ready ending saved SIGINT");
  });

  it("tells the holder of a lock of the signal", async () => {
    assertEquals(await signalled("locks", ["SIGTERM"]), "ready ending saved SIGTERM");
  });

  it("a signal that the program sends again closes it, and ends the process", async () => {
    assertEquals(
      await Promise.all([
        signalled("vite", ["SIGINT"]),
        signalled("nest", ["SIGINT"]),
        signalled("nest", ["SIGTERM"]),
      ]),
      ["SIGINT", "SIGINT", "SIGTERM"].map((signal) => `ready ending saved ${signal}`),
    );
  });

  it(
    "deno --watch restarts it, and still ends on SIGTERM",
    { skip: !("Deno" in globalThis) },
    async () => {
      const dir = await mkdtemp(`${tmpdir()}/watched-`);
      await using _dir = { [Symbol.asyncDispose]: () => rm(dir, { recursive: true }) };
      const file = new URL("./testdata/signals_main.ts", import.meta.url);
      await using watcher = new Program([...thisRuntime(), `--watch=${dir}`, file]);
      await eventually("it starts", () => watcher.output.includes("ready"));
      await writeFile(`${dir}/saved`, "");
      await eventually("it restarts", () => /ready.*ready/s.test(watcher.output));
      await watcher.end("SIGTERM");
      assert(watcher.output.endsWith("saved\n"), watcher.output);
    },
  );

  for (const mode of ["join", "thread", "mounted"]) {
    it(`deno --watch reports no error for a start that a save interrupts (${mode})`, {
      skip: !("Deno" in globalThis),
    }, async () => {
      const dir = await mkdtemp(`${tmpdir()}/watched-`);
      await using _dir = { [Symbol.asyncDispose]: () => rm(dir, { recursive: true }) };
      const file = new URL("./testdata/joining_main.ts", import.meta.url);
      await using watcher = new Program([...thisRuntime(), `--watch=${dir}`, file, mode]);
      await eventually("it waits", () => watcher.output.includes("waits"));
      await writeFile(`${dir}/saved`, "");
      await eventually("it waits again", () => /waits.*waits/s.test(watcher.output));
      assert(!watcher.output.includes("StoppedError"), watcher.output);
    });
  }

  it("a seed at a web server's port is called that first", async () => {
    await using web = await listen({ hostname: "127.0.0.1", port: 0, fetch: new Hono().fetch });
    const abort = new AbortController();
    const warn = (line) => line.startsWith("waits") && abort.abort(new Error(line));
    await assertRejects(
      () =>
        Cluster.join({
          listen: "127.0.0.1:0",
          seeds: [web.addr],
          logger: { ...logger, warn },
          signal: abort.signal,
        }),
      Error,
      `${web.addr} answered 404, so it is probably a web server's port`,
    );
  });

  it("gossip's failed rejoin calls a web server's port that too", async () => {
    await using web = await listen({ hostname: "127.0.0.1", port: 0, fetch: new Hono().fetch });
    const abort = new AbortController();
    const warn = (line, fields) =>
      line.startsWith("missing peers") && abort.abort(new Error(fields.error));
    await assertRejects(
      () =>
        Cluster.join({
          listen: "127.0.0.1:0",
          seeds: [web.addr],
          coordination: gossip(),
          logger: { ...logger, warn },
          signal: abort.signal,
        }),
      Error,
      `${web.addr} answered 404, so it is probably a web server's port`,
    );
  });

  it("workers that share a port are refused", async () => {
    let requests = 0;
    const apps = [new Hono(), new Hono()];
    await using server = await listen({
      hostname: "127.0.0.1",
      port: 0,
      fetch: (request, env) => apps[requests++ % 2]!.fetch(request, env as object),
    });
    const workers = apps.map((app) => {
      const cluster = new Cluster({ advertiseAddr: server.addr, logger });
      app.route("/", cluster.routes());
      return cluster;
    });
    // Workers share no globals. In one process, the second would replace the first as a hot reload.
    const start = (one) => {
      Reflect.deleteProperty(globalThis, Symbol.for("@ck/cluster members"));
      return one.start([]);
    };
    try {
      await assertRejects(
        () => Promise.all(workers.map(start)),
        Error,
        "is answered by another process",
      );
    } finally {
      await Promise.all(workers.map((one) => one.close()));
    }
  });

  it("members with certificates are one cluster, and one without stays out", async () => {
    const options = { listen: "127.0.0.1:0", logger, tls: testTls() };
    await using a = await Cluster.join(options);
    const seeds = [a.self.addr];
    await using b = await Cluster.join({ ...options, seeds });
    const abort = new AbortController();
    const warn = (line: string) => line.startsWith("waits") && abort.abort(new Error(line));
    const plain = {
      listen: options.listen,
      seeds,
      logger: { ...logger, warn },
      signal: abort.signal,
    };
    await assertRejects(() => Cluster.join(plain), Error, `waits for ${a.self.addr}`);
    assertEquals(b.members.length, 2);
  });

  it("recover() goes on from real files, also after the next start", async () => {
    const dir = await mkdtemp(`${tmpdir()}/member-`);
    const options = (name: string) => ({
      name,
      logger,
      partitions: 2,
      coordination: raft({ dir: `${dir}/${name}`, leaseMs: 500 }),
    });
    try {
      {
        await using a = await Cluster.join({ ...options("a"), listen: ":0" });
        await using b = await Cluster.join({ ...options("b"), listen: ":0", seeds: [a.self.addr] });
        await b.setting("kept").set(1);
      } // b ends first, so a has the only vote
      const app = new Hono();
      {
        await using server = await listen({
          hostname: "127.0.0.1",
          port: 0,
          fetch: (request, env) => app.fetch(request, env as object),
        });
        const waits = Promise.withResolvers<unknown>();
        await using b = new Cluster({
          ...options("b"),
          advertiseAddr: server.addr,
          logger: { ...logger, warn: (line) => line.startsWith("waits") && waits.resolve(line) },
        });
        app.route("/", b.routes());
        await Promise.all([b.start([]), waits.promise.then(() => b.recover())]);
      }
      await using again = await Cluster.join({ ...options("b"), listen: ":0" });
      assertEquals(again.setting("kept").value, 1);
    } finally {
      await rm(dir, { recursive: true });
    }
  });

  it("port 0 on the loopback is advertised as it is, and files are the owner's alone", async () => {
    const dir = await mkdtemp(`${tmpdir()}/member-`);
    try {
      {
        await using a = await Cluster.join({ listen: ":0", logger, coordination: raft({ dir }) });
        await using b = await Cluster.join({ listen: ":0", logger, seeds: [a.self.addr] });
        assertEquals(b.members.filter(({ addr }) => /^127\.0\.0\.1:\d{4,5}$/.test(addr)).length, 2);
      }
      const names = await readdir(dir, { recursive: true });
      assert(names.includes("member.json"));
      for (const name of names) {
        const file = await stat(`${dir}/${name}`);
        if (file.isFile()) assertEquals(file.mode & 0o777, 0o600, name);
      }
    } finally {
      await rm(dir, { recursive: true });
    }
  });
});
