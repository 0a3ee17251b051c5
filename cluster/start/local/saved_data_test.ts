// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import {
  appendFileSync,
  chmodSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  writeFileSync,
} from "node:fs";
import process from "node:process";
import { describe, it } from "node:test";
import { startCommand } from "../../../cli/_harness.ts";
import { needs } from "../../../tests/_needs.ts";
import { Program, thisRuntime } from "../../../tests/support/program.ts";
import { eventually, formed, Machine, mainFile, report, serversOf } from "./_harness.ts";

const ALL = needs("posix", "net", "run", "read", "write", "env", "sys");
const SLOW = { timeout: 120_000 };
const ON_DENO = { ...SLOW, skip: !("Deno" in globalThis) };

const count = async ({ url }) => Number(await (await fetch(`${url}/count`)).text());
const stop = (signal, ...servers) =>
  Promise.all(servers.map((one) => (process.kill(one.pid, signal), one.process.ended)));

/** A machine on which copies do not know that they are under test. */
class Laptop extends Machine {
  env = { NODE_ENV: "", NODE_TEST_CONTEXT: "", CK_DIR: "", XDG_STATE_HOME: this.tmp };
  directory = `${this.tmp}/ck-cluster`;

  spawn(env, ...rest) {
    return super.spawn({ ...this.env, ...env }, ...rest);
  }

  get endings() {
    return readdirSync(this.directory).map((name) => name.split(".")[1]).sort();
  }

  file(ending) {
    const [id] = readdirSync(this.directory).find((name) => name[0] !== ".").split(".");
    return `${this.directory}/${id}.${ending}`;
  }

  /** Starts copies, each of which then has a counter of 1. */
  async form(length, env) {
    const servers = await Promise.all(Array.from({ length }, () => this.start(env)));
    await formed(...servers);
    assertEquals(await count(servers[0]), 1);
    return servers;
  }

  /** Leaves a backup in which the counter is 1. */
  async save(env) {
    const server = await this.start(env);
    assertEquals(await count(server), 1);
    await stop("SIGTERM", server);
  }
}

describe("the data of unconfigured copies", ALL, () => {
  for (const env of [{}, { THREAD: "1" }]) {
    const where = env.THREAD ? " with a thread" : "";

    it(`survives a clean stop${where}, and no crash brings it back`, SLOW, async () => {
      await using laptop = new Laptop();
      await laptop.save(env);
      assertEquals(laptop.endings, ["backup", "gitignore"]);
      assertEquals(statSync(laptop.file("backup")).mode & 0o077, 0);

      const second = await laptop.start(env);
      assertMatch(second.process.out, /the last stop saved \d+ s ago in /);
      assertStringIncludes(second.process.out, laptop.file("backup"));
      assertEquals(await count(second), 2);
      await stop("SIGKILL", second);
      assertEquals(await count(await laptop.start(env)), 1);
    });

    it(`includes jobs${where}, so nothing warns that they are not persisted`, SLOW, async () => {
      await using laptop = new Laptop();
      const { out } = (await laptop.start({ ...env, JOB: "1" })).process;
      assert(!out.includes("not persisted"), out);
    });

    it(`survives a program's own exit${where}`, SLOW, async () => {
      await using laptop = new Laptop();
      await laptop.save({ ...env, DRAIN: "exit" });
      const second = await laptop.start(env);
      assertEquals(await count(second), 2);
      assertEquals(laptop.endings, ["gitignore", "loaded"]);
    });

    it(`survives an uncaught error right after its load${where}`, SLOW, async () => {
      await using laptop = new Laptop();
      await laptop.save(env);
      assertEquals((await laptop.spawn({ ...env, ERROR: "thrown" }).ended).code, 1);
      assertEquals(await count(await laptop.start(env)), 2);
    });

    it(`is not saved by an error that the program handles${where}`, ON_DENO, async () => {
      await using laptop = new Laptop();
      await laptop.save(env);
      const server = await laptop.start({ ...env, ERROR: "handled" });
      assertEquals(await count(server), 2);
      assertEquals(laptop.endings, ["gitignore", "loaded"]);
      await stop("SIGTERM", server);
      assertEquals(await count(await laptop.start(env)), 3);
    });
  }

  it("survives three that call process.exit() at once", SLOW, async () => {
    await using laptop = new Laptop();
    const before = await laptop.form(3, { DRAIN: "exit" });
    await stop("SIGTERM", ...before);
    assertEquals(await count(await laptop.start()), 2);
    assertEquals(laptop.endings, ["gitignore", "loaded"]);
  });

  it("survives five that call process.exit() at once, of which none has all", SLOW, async () => {
    await using laptop = new Laptop();
    const before = await laptop.form(5, { DRAIN: "exit" });
    const counts = async ({ url }) => await (await fetch(`${url}/counts`)).json();
    assertEquals(await counts(before[0]), Array(40).fill(1));
    await eventually(async () => {
      const { holders } = await report(before[0]);
      return before.every(({ addr }) => holders.filter((one) => one === addr).length < 8);
    });
    await stop("SIGTERM", ...before);
    assertEquals(await counts(await laptop.start()), Array(40).fill(2));
    assertEquals(laptop.endings, ["gitignore", "loaded"]);
  });

  it("is kept apart for clusters with another TMPDIR, and follows a change", SLOW, async () => {
    await using laptop = new Laptop();
    const [here, there, elsewhere] = ["a", "b", "c"].map((name) => (
      { TMPDIR: mkdtempSync(`${laptop.tmp}/${name}`), CK_CLUSTER_NAME: "shop" }
    ));
    const [a, b] = [await laptop.start(here), await laptop.start(there)];
    assertEquals([await count(a), await count(b), await count(b)], [1, 1, 2]);
    await stop("SIGTERM", a);
    await stop("SIGTERM", b);
    const [c, d] = [await laptop.start(here), await laptop.start(there)];
    assertEquals([await count(c), await count(d)], [2, 3]);
    await stop("SIGTERM", c);
    await stop("SIGTERM", d);
    assertEquals(await count(await laptop.start(elsewhere)), 4);
  });

  for (const env of [{}, { THREAD: "1" }]) {
    const name = `survives the closing of its terminal${env.THREAD ? " with a thread" : ""}`;
    it(name, { ...SLOW, ...needs("linux") }, async () => {
      await using laptop = new Laptop();
      const command = [...thisRuntime(), mainFile("server")].join(" ");
      await using terminal = new Program(["script", "-qc", `exec ${command}`, "/dev/null"], {
        env: { ...laptop.env, ...env, TMPDIR: laptop.tmp },
      });
      const server = await eventually(() => serversOf(terminal)[0]);
      assertEquals(await count(server), 1);
      await terminal.end("SIGKILL");
      await eventually(() => laptop.endings.includes("backup"));
      assertEquals(await count(await laptop.start()), 2);
    });
  }

  it("survives a stop of the copy that another's crash has left alone", SLOW, async () => {
    await using laptop = new Laptop();
    const [a, b] = await laptop.form(2);
    await stop("SIGKILL", a);
    await stop("SIGTERM", b);
    assertEquals(await count(await laptop.start()), 2);
  });

  it("is not saved by an exit beside running copies, whose crash is reported", SLOW, async () => {
    await using laptop = new Laptop();
    const [a, b, c] = await laptop.form(3, { DRAIN: "exit" });
    await stop("SIGTERM", a);
    assertEquals(await count(b), 2);
    await stop("SIGKILL", b, c);
    const next = await laptop.start();
    assertStringIncludes(next.process.out, "the last stop was cut short");
    assertEquals(await count(next), 1);
  });

  it("survives a stop of three at once, with the last request's write", SLOW, async () => {
    await using laptop = new Laptop();
    const startEach = (...drains) => Promise.all(drains.map((DRAIN) => laptop.start({ DRAIN })));
    const before = await startEach("close", "close", "without close()");
    await formed(...before);
    for (const server of before) await count(server);
    const ended = await stop("SIGTERM", ...before);
    for (const { out } of ended) assertMatch(out, /"last":\d/);
    assertEquals(laptop.endings, ["backup", "gitignore"]);

    const after = await startEach("", "", "");
    assertEquals((await Promise.all(after.map(count))).sort(), [7, 8, 9]);
    assertEquals(after.filter((one) => one.process.out.includes("loading the data")).length, 1);
  });

  it("is not saved while a copy stays", SLOW, async () => {
    await using laptop = new Laptop();
    const [a, b] = await Promise.all([laptop.start(), laptop.start()]);
    await formed(a, b);
    await count(a);
    await stop("SIGTERM", a);
    assertEquals(laptop.endings, ["gitignore"]);
    await stop("SIGTERM", b);
    assertEquals(await count(await laptop.start()), 2);
  });

  it("survives restarts in which the next copy starts while the last stops", SLOW, async () => {
    await using laptop = new Laptop();
    let server = await laptop.start();
    for (let round = 1; round <= 4; round++) {
      assertEquals(await count(server), round);
      const next = laptop.start();
      const sockets = `${laptop.tmp}/${readdirSync(laptop.tmp).find((one) => /r-/.test(one))}`;
      const signs = () => readdirSync(sockets).filter((name) => /socket|file/.test(name));
      if (round % 2 === 0) await eventually(() => signs().length === 2);
      await stop("SIGINT", server);
      server = await next;
    }
  });

  it("survives a restart by --watch", SLOW, async () => {
    await using laptop = new Laptop();
    const entry = `${laptop.tmp}/app.mts`;
    writeFileSync(entry, `import ${JSON.stringify(mainFile("server"))};\n`);
    const flags = "Deno" in globalThis ? ["run", "-A", "--no-check", "--config=deno.json"] : [];
    const place = { cwd: ".", env: { ...laptop.env, TMPDIR: laptop.tmp } };
    await using watcher = startCommand([], place, [process.execPath, ...flags, "--watch", entry]);
    try {
      assertEquals(await count(await eventually(() => serversOf(watcher)[0])), 1);
      appendFileSync(entry, "// A change.\n");
      assertEquals(await count(await eventually(() => serversOf(watcher)[1])), 2);
    } finally {
      // Node's watcher has a child.
      for (const { pid } of serversOf(watcher).slice(-1)) process.kill(pid, "SIGKILL");
    }
  });

  it("fails the start if it is damaged, and stays", SLOW, async () => {
    await using laptop = new Laptop();
    await laptop.save();
    const whole = readFileSync(laptop.file("backup"));
    writeFileSync(laptop.file("backup"), whole.subarray(0, -1));
    const { code, err } = await laptop.spawn().ended;
    assertEquals(code, 1);
    assertStringIncludes(err, `move ${laptop.file("backup")} away`);
    assertEquals(readFileSync(laptop.file("backup")).length, whole.length - 1);
  });

  it("fails the start if its directory is unusable, and stays", SLOW, async () => {
    await using laptop = new Laptop();
    await laptop.save();
    chmodSync(laptop.directory, 0o777);
    const { code, err } = await laptop.spawn().ended;
    assertEquals([code, laptop.endings], [1, ["backup", "gitignore"]]);
    assertStringIncludes(err, `move ${laptop.file("backup")} away`);
  });

  it("is loaded by another copy if its loader has died", SLOW, async () => {
    await using laptop = new Laptop();
    await laptop.save();
    renameSync(laptop.file("backup"), laptop.file("loading-1"));
    assertEquals(await count(await laptop.start()), 2);
  });

  it("is reported as lost after a save that was cut short", SLOW, async () => {
    await using laptop = new Laptop();
    await laptop.save();
    renameSync(laptop.file("backup"), laptop.file("saving-1"));
    const server = await laptop.start();
    assertStringIncludes(server.process.out, "the last stop was cut short");
    assertEquals([await count(server), laptop.endings], [1, ["gitignore"]]);
  });

  it("is neither loaded nor saved with CK_DIR=false, or under a test runner", SLOW, async () => {
    await using laptop = new Laptop();
    await laptop.save();
    const before = readFileSync(laptop.file("backup"));
    for (const env of [{ CK_DIR: "false" }, { NODE_ENV: "test" }]) await laptop.save(env);
    assert(before.equals(readFileSync(laptop.file("backup"))));
  });

  it("is not saved under deno test, whatever the file's name", ON_DENO, async () => {
    await using laptop = new Laptop();
    const entry = `${laptop.tmp}/counter.mts`;
    const mod = JSON.stringify(new URL("../../mod.ts", import.meta.url));
    writeFileSync(
      entry,
      `import { Cluster } from ${mod};
      await using cluster = await Cluster.join();
      await cluster.store("visits").increment("all");`,
    );
    const place = { cwd: ".", env: { ...laptop.env, TMPDIR: laptop.tmp } };
    const flags = ["test", "-A", "--no-check", "--config=deno.json"];
    await using runner = startCommand([], place, [process.execPath, ...flags, entry]);
    assertEquals([(await runner.ended).code, existsSync(laptop.directory)], [0, false]);
  });

  it("is announced as unsaved if there is no place for it", SLOW, async () => {
    await using laptop = new Laptop();
    writeFileSync(laptop.directory, "");
    assertStringIncludes((await laptop.start()).process.out, "will end with the last copy");
  });
});
