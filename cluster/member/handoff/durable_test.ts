// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { needs } from "../../../tests/_needs.ts";
import { Cluster, type DataEntry, type DataProvider, type HookEvent } from "../../mod.ts";
import { runtimeOf, withDisks } from "../../store/wal/_harness.ts";

/** Rows that outlive their process. */
class Rows implements DataProvider {
  readonly durable = true;
  readonly limits = { entriesPerSecond: 20 };
  readonly tables: DataEntry[][] = Array.from({ length: 6 }, () => []);
  removed = 0;

  export(partition: number): DataEntry[] {
    return [...this.tables[partition]!];
  }

  async import(partition: number, entries: AsyncIterable<DataEntry>): Promise<void> {
    for await (const entry of entries) this.tables[partition]!.push(entry);
  }

  remove(partition: number): void {
    this.removed += this.tables[partition]!.splice(0).length;
  }
}

const NAMES = ["a", "b", "c"];

describe("provide with durable data", () => {
  for (const replicas of [1, 2]) {
    it(`keeps it through a restart and a crash of all, with ${replicas} replicas`, async () => {
      const { world, join, errors } = withDisks({ replicas, minReplicas: 1 });
      const rows = new Map(NAMES.map((name) => [name, new Rows()]));
      const start = (name: string) => join(name, { provide: rows.get(name)! });
      const [a, , c] = [await start("a"), await start("b"), await start("c")];
      await world.advance(8_000);
      const tablesOf = ({ partitions }: Cluster) =>
        partitions.flatMap(({ id, replicas }) =>
          replicas.map(({ name }) => rows.get(name)!.tables[id]!)
        );
      for (const table of tablesOf(a)) table.push(["key", "value"]);
      await c.close();
      await start("c");
      assertEquals([...rows.values()].map(({ removed }) => removed), [0, 0, 0]);
      for (const name of NAMES) world.crash(name);
      const [again] = await Promise.all(NAMES.toReversed().map(start));
      await world.advance(8_000);
      assertEquals([tablesOf(again!).flat().length, errors], [6 * replicas, []]);
    });
  }

  it("needs a directory", needs("net", "env", "sys"), async () => {
    const options = { listen: "127.0.0.1:0", replicas: 1, provide: new Rows() };
    await assertRejects(() => Cluster.join(options), TypeError, "raft({ dir })");
  });
});

describe("provide with one replica", () => {
  it("a moving partition has no leader, so no write is lost", async () => {
    const { world, join } = withDisks({ replicas: 1 });
    let written = 0;
    const start = (name: string, provide: Rows) =>
      join(name, {
        provide,
        hooks: {
          async leaderElected({ cluster, partition, signal }: HookEvent) {
            const { clock } = runtimeOf(cluster);
            while (!signal.aborted) {
              await new Promise<void>((resolve) => void clock.setTimer(300, resolve));
              provide.tables[partition]!.push([`${++written}`, ""]); // once also after the abort
            }
          },
        },
      });
    const [one, two] = [new Rows(), new Rows()];
    const a = await start("a", one);
    const keys = [..."abcdefghijklmnop"];
    await Promise.all(keys.map((key) => a.store("beside").set(key, key)));
    const leaders = new Set<unknown>();
    a.addEventListener("partitionChange", ({ detail: { after } }) => {
      if (after.adding !== undefined) leaders.add(after.leader);
    });
    const b = await start("b", two);
    await world.advance(12_000);
    assertEquals([...leaders], [undefined]);
    assertEquals(b.partitions.filter(({ id }) => b.isLeader(id)).length, 3);
    assertEquals([...one.tables, ...two.tables].flat().length, written);
    assertEquals(await Promise.all(keys.map((key) => b.store("beside").get(key))), keys);
  });

  it("the source leads again when the receiver crashes", async () => {
    const { world, join } = withDisks({ replicas: 1 });
    const provide = new Rows();
    const a = await join("a", { provide });
    for (const table of provide.tables) for (let i = 0; i < 200; i++) table.push([`${i}`, ""]);
    await join("b", { provide: new Rows() });
    await world.advance(2_000);
    const leadsAll = () => a.partitions.every(({ id }) => a.isLeader(id));
    assert(!leadsAll() && runtimeOf(a).moving.some(({ to, entries }) => to === "b" && entries > 0));
    world.crash("b");
    await world.advance(5_000);
    assertEquals([leadsAll(), provide.removed], [true, 0]);
  });
});
