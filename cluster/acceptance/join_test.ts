// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { describe, it } from "node:test";
import { MAX_PROTOCOL } from "../coordination/core/levels.ts";
import { freePorts } from "../../tests/_free_ports.ts";
import { needs } from "../../tests/_needs.ts";
import { Cluster } from "../cluster.ts";
import { raft } from "../coordination/embedded.ts";
import type { JoinOptions } from "../join.ts";
import { Program, thisRuntime } from "../../tests/support/program.ts";

const silent = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };
const join = (options: JoinOptions = {}) =>
  Cluster.join({
    listen: "127.0.0.1:0",
    name: "a",
    partitions: 4,
    coordination: raft({ leaseMs: 500 }),
    logger: silent,
    closeOnSignals: false,
    ...options,
  });

describe("Cluster.join()", needs("net", "read", "write", "env", "sys"), () => {
  it("a port that is taken is an error, and the next one is fine", async () => {
    const [port] = await freePorts(1);
    const listen = `127.0.0.1:${port}`;
    const a = await join({ listen });
    assertEquals(a.self.addr, listen);
    const server = createServer();
    await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
    const taken = (server.address() as { port: number }).port;
    await assertRejects(() => join({ listen: `127.0.0.1:${taken}` }), Error, String(taken));
    await new Promise((resolve) => server.close(resolve));
    const b = await join({ listen: `127.0.0.1:${taken}` });
    assertEquals(b.members.length, 1);
    await a.close();
    await b.close();
  });

  it("a second member at a port closes the first of this process, as after a hot reload", async () => {
    const [port] = await freePorts(1);
    const listen = `127.0.0.1:${port}`;
    const a = await join({ listen });
    const warnings = [];
    const b = await join({
      listen,
      logger: { ...console, info() {}, debug() {}, warn: (line) => warnings.push(line) },
    });
    assert(
      warnings.some((line) => line.startsWith(`replacing this process's member on ${listen}`)),
    );
    await assertRejects(() => a.pauseRebalancing(0), Error, "stopped");
    assert(b.isLeader("x"));
    await b.close();
  });

  it("gives up when its signal aborts, and leaves nothing open", async () => {
    const [port, nobody] = await freePorts(2);
    const listen = `127.0.0.1:${port}`;
    const abort = new AbortController();
    const joining = join({ listen, seeds: [listen, `127.0.0.1:${nobody}`], signal: abort.signal });
    abort.abort(new Error("enough"));
    await assertRejects(() => joining, Error, "enough");
    const a = await join({ listen });
    await a.close();
  });

  it("nothing keeps the process alive after close()", needs("run"), async () => {
    const file = new URL("../../tests/testdata/ends_main.ts", import.meta.url);
    const { code, out, err } = await new Program([...thisRuntime(), file]).endWithin(60_000);
    assertEquals([code, out.trim()], [0, "1"], err);
  });
});

describe("raft({ dir })", needs("net", "read", "write", "env", "sys"), () => {
  it("resumes after a restart, and belongs to one member and one process", async () => {
    const dir = await mkdtemp(`${tmpdir()}/member-`);
    const coordination = raft({ dir, leaseMs: 500 });
    try {
      const a = await join({ coordination });
      await a.pauseRebalancing(60_000);
      const { version } = a;
      await assertRejects(() => join({ coordination }), Error, dir); // it is in use
      await a.close();

      await assertRejects(() => join({ coordination, name: "b" }), Error, "belongs to a");
      await assertRejects(
        () => join({ coordination, clusterName: "other" }),
        Error,
        "belongs to a",
      );
      const again = await join({ coordination });
      assert(again.version > version);
      assertEquals(again.partitions.length, 4);
      await again.close();

      const state = JSON.parse(await readFile(`${dir}/member.json`, "utf8"));
      const overwrite = (text) =>
        Promise.all(["", ".copy"].map((end) => writeFile(`${dir}/member.json${end}`, text)));
      await overwrite(JSON.stringify({ ...state, format: MAX_PROTOCOL + 1 }));
      await assertRejects(
        () => join({ coordination }),
        Error,
        `format must be at most ${MAX_PROTOCOL}`,
      );
      await overwrite("{");
      await assertRejects(() => join({ coordination }), Error, "damaged");
    } finally {
      await rm(dir, { recursive: true });
    }
  });

  it("says that the directory cannot be written, and begins there once it can", async () => {
    const dir = await mkdtemp(`${tmpdir()}/member-`);
    const coordination = raft({ dir, leaseMs: 500 });
    try {
      await writeFile(`${dir}/log-1`, "in the way");
      await assertRejects(() => join({ coordination }), Error, `Cannot use ${dir}/log-1`);
      await rm(`${dir}/log-1`);
      await using a = await join({ coordination });
      assertEquals(a.health.status, "healthy");
    } finally {
      await rm(dir, { recursive: true });
    }
  });
});
