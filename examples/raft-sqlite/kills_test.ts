// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { describe, it } from "node:test";
import { freePorts } from "../../tests/_free_ports.ts";
import { needs } from "../../tests/_needs.ts";
import { eventually, Program, thisRuntime } from "../../tests/support/program.ts";
import { Counters, increment } from "./counters.ts";

const IDS = ["a", "b", "c"];

describe("the SQLite example", needs("net", "run", "read", "write"), () => {
  it("restores a snapshot of several pages atomically, from any chunk boundaries", async () => {
    const [source, target] = [new Counters(":memory:"), new Counters(":memory:")];
    const names = Array.from({ length: 2_500 }, (_, i) => i % 2 ? `é\n"${i}` : `${i}`);
    const commands = (names) =>
      names.map((name, i) => ({ index: i + 1, term: 1, command: increment(name) }));
    source.apply(commands([...names, names[1]]));
    target.apply(commands(["old"]));
    async function* chunks(fails) {
      for (const page of source.snapshot()) {
        for (let at = 0; at < page.length; at += 999) yield page.subarray(at, at + 999);
        assertEquals([target.value("old"), target.value("0")], [1, 0]);
        if (fails) throw new Error("unreadable");
      }
    }
    await assertRejects(() => target.restore(chunks(true), { index: 3_000 }), Error, "unreadable");
    assertEquals(target.appliedIndexOnDisk(), 1);
    await target.restore(chunks(false), { index: 3_000 });
    assertEquals([target.appliedIndexOnDisk(), target.value("old")], [3_000, 0]);
    assertEquals(names.map((name) => target.value(name)), names.map((name) => source.value(name)));
    source.close();
    target.close();
  });

  it("counts each request once on every member, under kills", { timeout: 300_000 }, async () => {
    const [directory, ports] = [mkdtempSync(`${tmpdir()}/raft-sqlite-`), await freePorts(3)];
    const list = IDS.map((id, at) => `${id}=127.0.0.1:${ports[at]}`).join();
    const members = [];
    async function start(at) {
      members[at] = new Program([
        ...thisRuntime(),
        new URL("member.ts", import.meta.url),
        ...["--id", IDS[at], "--members", list, "--dir", `${directory}/${IDS[at]}`],
        ...["--snapshot-entries", "40"],
      ]);
      await members[at].writes("out", "listens");
    }
    async function killAll() {
      await Promise.all(members.map((member) => member.end()));
      await Promise.all([0, 1, 2].map(start));
    }
    async function request(at, path, method = "GET") {
      const signal = AbortSignal.timeout(15_000);
      const response = await fetch(`http://127.0.0.1:${ports[at]}${path}`, { method, signal });
      const body = await response.json();
      assert(response.ok, body.error);
      return body;
    }

    const acknowledged = [0, 0, 0, 0];
    let [isLoading, isOver] = [true, false];
    async function load(client) {
      for (let at = client; isLoading;) {
        const sequence = acknowledged[client] + 1;
        const path = `/counters/c${client}?client=c${client}&sequence=${sequence}`;
        let body;
        await eventually(
          `${path} is acknowledged`,
          async () => isOver || (body = await request(at++ % 3, path, "POST")),
        );
        if (body?.value != null) assertEquals(body.value, sequence);
        acknowledged[client] = sequence;
      }
    }
    const total = () => acknowledged.reduce((sum, count) => sum + count);
    let loads = Promise.resolve();
    function progress(count) {
      const goal = total() + count;
      return Promise.race([loads, eventually(`${goal} requests`, () => isOver || total() >= goal)]);
    }

    try {
      await Promise.all([0, 1, 2].map(start));
      // No snapshot exists yet, whose restore would hide a replay.
      const early = "/counters/early?client=early&sequence=1";
      await eventually("a write", () => request(0, early, "POST"));
      await killAll();
      let retried, read;
      await eventually("a retry", async () => retried = await request(0, early, "POST"));
      await eventually("a read", async () => read = await request(0, "/counters/early"));
      assertEquals([retried.value, read.value], [null, 1]);

      loads = Promise.all(acknowledged.map((_, client) => load(client)));
      await progress(50);

      // The leader stays down until it needs a snapshot.
      const leader = IDS.indexOf((await request(0, "/status")).leader?.id ?? "a");
      await members[leader].end();
      await progress(100);
      await start(leader);
      await eventually("it has a snapshot", async () => {
        return (await request(leader, "/status")).snapshots.received > 0;
      });

      await progress(30);
      await killAll();
      await progress(30);
      isLoading = false;
      await loads;

      for (const at of [0, 1, 2]) {
        for (const [client, count] of acknowledged.entries()) {
          let body;
          await eventually("a read", async () => body = await request(at, `/counters/c${client}`));
          assertEquals(body.value, count, `counter ${client} on ${IDS[at]}`);
        }
      }
    } finally {
      [isLoading, isOver] = [false, true];
      await Promise.all(members.map((member) => member.end()));
      await loads.catch(() => {});
      rmSync(directory, { recursive: true, force: true });
    }
  });
});
