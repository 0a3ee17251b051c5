// @ts-nocheck: test code
import { assert, assertEquals, assertMatch } from "@std/assert";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { describe, it } from "node:test";
import { Cluster, raft } from "../../../mod.ts";
import { freePorts } from "../../../../tests/_free_ports.ts";
import { needs } from "../../../../tests/_needs.ts";
import { objects } from "../mod.ts";
import { range } from "./_harness.ts";

const slow = { timeout: 120_000 };

function declare(cluster: Cluster) {
  return objects(cluster, "thing", ({ storage }) => ({
    add: () => (storage.append(0), storage.size),
    size: () => storage.size,
    block: (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms),
  }));
}

function loggerTo(lines: string[]) {
  const warn = (message: string, fields?: object) =>
    lines.push(`${message} ${JSON.stringify(fields)}`);
  return { debug() {}, info() {}, warn, error: warn };
}

describe("objects on members with ports", needs("net", "read", "write", "env", "sys"), () => {
  it(
    "one member works, warns that it has no directory, and names an object that blocks",
    slow,
    async () => {
      const lines: string[] = [];
      await using cluster = await Cluster.join({ listen: "127.0.0.1:0", logger: loggerTo(lines) });
      const k = declare(cluster).get("k");
      assertMatch(lines.join("\n"), /only in memory.*raft\(\{ dir \}\)/);
      assertEquals([await k.add(), await k.add()], [1, 2]);

      let hasRun = false;
      setTimeout(() => hasRun = true);
      for (let count = 0; count < 1_000_000 && !hasRun; count++) await k.size();
      assert(hasRun, "a loop of local calls starves all timers");

      await k.block(1_300).catch(() => {}); // on a slow machine it costs the lease
      assertMatch(lines.join("\n"), /was blocked.*"kind":"thing","key":"k"/);
    },
  );

  it("with persistence all data survives a full restart", slow, async () => {
    const root = await mkdtemp(`${tmpdir()}/objects-`);
    const seeds = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
    const lines: string[] = [];
    try {
      for (const round of [1, 2]) {
        const members = await Promise.all(seeds.map((listen, at) => {
          const coordination = raft({ dir: `${root}/${at}` });
          const signal = AbortSignal.timeout(50_000);
          return Cluster.join({
            listen,
            seeds,
            partitions: 4,
            coordination,
            signal,
            logger: loggerTo(lines),
          });
        }));
        try {
          const things = members.map(declare);
          const counts = await Promise.all(
            range(12).map((at) => things[at % 3]!.get(`${at}`).add()),
          );
          assertEquals(counts, Array(12).fill(round));
        } finally {
          await Promise.all(members.map((member) => member.close()));
        }
      }
      assertEquals(lines.filter((line) => line.includes("all members stop")), []);
    } finally {
      await rm(root, { recursive: true, force: true });
    }
  });
});
