// @ts-nocheck: test code
import { assert, assertEquals, assertThrows } from "@std/assert";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { describe, it } from "node:test";
import { needs } from "../../../tests/_needs.ts";
import {
  Cluster,
  type ClusterOptions,
  type DataEntry,
  type DataProvider,
  gossip,
  memory,
  raft,
} from "../../mod.ts";
import { inMemory } from "../../coordination/memory/memory.ts";

type Table = Map<string, string | Uint8Array>;

/** What one member keeps, and what was asked of it. */
class Tables implements DataProvider {
  readonly durable: boolean = false;
  readonly tables = new Map<number, Table>();
  readonly calls: string[] = [];

  export(partition: number): Iterable<DataEntry> | AsyncIterable<DataEntry> {
    this.calls.push(`export ${partition}`);
    return this.tables.get(partition) ?? [];
  }

  async import(partition: number, entries: AsyncIterable<DataEntry>): Promise<void> {
    this.calls.push(`import ${partition}`);
    const table = this.of(partition);
    for await (const [key, value] of entries) {
      assert(!table.has(key), `${key} came twice`);
      table.set(key, value);
    }
  }

  remove(partition: number): void {
    this.calls.push(`remove ${partition}`);
    this.tables.delete(partition);
  }

  of(partition: number): Table {
    const table = this.tables.get(partition) ?? new Map();
    this.tables.set(partition, table);
    return table;
  }
}

function world(options: Partial<ClusterOptions> = {}) {
  const coordination = memory();
  const errors: string[] = [];
  const note = (message: string, fields?: object) =>
    errors.push(`${message} ${(fields as { error?: unknown })?.error ?? ""}`);
  const logger = { debug: () => {}, info: () => {}, warn: () => {}, error: note };
  const join = (name: string, provide: DataProvider, more: Partial<ClusterOptions> = {}) =>
    Cluster.join({
      name,
      coordination,
      partitions: 4,
      replicas: 2,
      logger,
      provide,
      ...options,
      ...more,
    });
  return { coordination, errors, join };
}

function fill(tables: Tables, count: number, partitions = 4): void {
  for (let i = 0; i < count; i++) {
    const value = i % 8 > 0 ? `välue ${i} `.repeat(50) : Uint8Array.of(i & 255, 0, 255);
    tables.of(i % partitions).set(`key-${i}`, value);
  }
}

/** Each replica has what the first member had. */
function assertWhole(cluster: Cluster, all: Readonly<Record<string, Tables>>, first: Tables): void {
  cluster.partitions.forEach(({ replicas }, partition) => {
    assertEquals(replicas.length, 2);
    for (const { name } of replicas) {
      const held = copyOf(all[name]!, partition);
      assertEquals(differences(held, copyOf(first, partition)), [], name);
    }
  });
}

/** The keys that differ, partition by partition: a failure stays short. */
function differences(one: Tables, other: Tables): readonly string[] {
  return [...new Set([...one.tables.keys(), ...other.tables.keys()])].flatMap((partition) => {
    const [a, b] = [
      one.tables.get(partition) ?? new Map(),
      other.tables.get(partition) ?? new Map(),
    ];
    return [...new Set([...a.keys(), ...b.keys()])]
      .filter((key) => String(a.get(key)) !== String(b.get(key)))
      .map((key) => `${partition} ${key}`).slice(0, 3);
  });
}

/** What is there now, of one partition or of all. */
function copyOf({ tables }: Tables, only?: number): Tables {
  const copy = new Tables();
  for (const [partition, table] of tables) {
    if (only === undefined || only === partition) copy.tables.set(partition, new Map(table));
  }
  return copy;
}

describe("provide", () => {
  it("data follows its partitions when members join, leave and crash", async () => {
    const { coordination, errors, join } = world();
    const all = { a: new Tables(), b: new Tables(), c: new Tables(), d: new Tables() };
    const a = await join("a", all.a);
    fill(all.a, 4_000);
    const first = copyOf(all.a);
    const b = await join("b", all.b);
    await coordination.advance(20_000);
    assertWhole(b, all, first);
    const c = await join("c", all.c);
    await coordination.advance(30_000);
    assertWhole(c, all, first);
    for (const [name, { tables }] of Object.entries(all)) {
      const held = c.partitions.flatMap(({ replicas }, partition) =>
        replicas.some((one) => one.name === name) ? partition : []
      );
      assertEquals([...tables.keys()].sort(), held); // the rest was deleted
    }
    await a.leave();
    await coordination.advance(30_000);
    assertWhole(c, all, first);
    await join("d", all.d);
    await coordination.advance(30_000);
    coordination.crash("b");
    await coordination.advance(80_000);
    assertWhole(c, all, first);
    assertEquals(errors, []);
  });

  it("the transfer restarts from another replica when the source crashes", async () => {
    const { coordination, join } = world({ partitions: 1, replicas: 3, minReplicas: 1 });
    const limits = { entriesPerSecond: 100 };
    const make = () => Object.assign(new Tables(), { limits });
    const [one, two, three] = [make(), make(), make()];
    const a = await join("a", one);
    fill(one, 1_000, 1);
    await join("b", two);
    await coordination.advance(30_000);
    assertEquals(two.of(0).size, 1_000);
    one.calls.length = two.calls.length = 0;
    const c = await join("c", three);
    await coordination.advance(5_000);
    assert(three.of(0).size > 100 && three.of(0).size < 900, `${three.of(0).size}`);
    assertEquals([...one.calls, ...two.calls], ["export 0"]);
    coordination.crash(a.leader(0 as never)!.name);
    await coordination.advance(30_000);
    assertEquals(three.of(0), two.of(0));
    assertEquals([...one.calls, ...two.calls], ["export 0", "export 0"]);
    assert(c.isReplica(0 as never));
  });

  it("resumes a transfer after an interruption", async () => {
    const { coordination, errors, join } = world({ partitions: 1 });
    const one = Object.assign(new Tables(), { limits: { entriesPerSecond: 100 } });
    const two = new Tables();
    await join("a", one);
    fill(one, 2_000, 1);
    await join("b", two);
    for (let i = 0; i < 4; i++) {
      await coordination.advance(2_000);
      coordination.split(["a"], ["b"]);
      await coordination.advance(1_500);
      coordination.split();
    }
    coordination.pause("a", 8_000);
    await coordination.advance(40_000);
    assertEquals(two.of(0), one.of(0));
    assertEquals(one.calls.filter((call) => call.startsWith("export")), ["export 0"]);
    assertEquals(errors, []);
  });

  for (
    const [limits, perSecond] of [
      [{ entriesPerSecond: 500 }, 500],
      [{ bytesPerSecond: 100_000 }, 100],
      [{ entriesPerSecond: 20_000, bytesPerSecond: 400_000 }, 400],
    ] as const
  ) {
    it(`respects its limits over all receivers: ${JSON.stringify(limits)}`, async () => {
      const { coordination, join } = world({ replicas: 3 });
      const one = Object.assign(new Tables(), { limits });
      const others = [new Tables(), new Tables()];
      await join("a", one);
      // So many that nobody is done, and gives away what it took.
      for (let i = 0; i < 40_000; i++) one.of(i % 4).set(`${i}`.padStart(10), "x".repeat(990));
      for (const [i, other] of others.entries()) await join(`m${i}`, other);
      const taken = () =>
        others.flatMap(({ tables }) => [...tables.values()])
          .reduce((sum, { size }) => sum + size, 0);
      await coordination.advance(5_000);
      const before = taken();
      await coordination.advance(10_000);
      const rate = (taken() - before) / 10;
      assert(Math.abs(rate / perSecond - 1) < 0.1, `${rate} instead of ${perSecond} a second`);
    });
  }

  it("a slow import is waited for, and little is read ahead", async () => {
    const { coordination, errors, join } = world({ partitions: 1 });
    const one = new Tables();
    let yielded = 0;
    one.export = function* () {
      one.calls.push("export");
      for (; yielded < 10; yielded++) yield [`${yielded}`, "x".repeat(200_000)];
    };
    let taken = 0;
    let proceed = () => {};
    const two = new Tables();
    const a = await join("a", one);
    two.import = async (_, entries) => {
      for await (const _ of entries) {
        assert(yielded - taken++ <= 5);
        await new Promise<void>((resolve) => proceed = resolve);
      }
    };
    await join("b", two);
    for (let i = 0; i < 12; i++) {
      await coordination.advance(70_000);
      proceed();
    }
    await coordination.advance(1_000);
    assertEquals([taken, one.calls.filter((call) => call === "export").length], [10, 1]);
    assertEquals([a.replicas(0 as never).length, errors], [2, []]);
  });

  const bad: Readonly<Record<string, () => unknown>> = {
    "disk on fire": () => {
      throw new Error("disk on fire");
    },
    "yielded nothing for 60 s": async function* () {
      await new Promise(() => {});
      yield;
    },
    "must be [key, string or Uint8Array]": () => [["key", 1]],
    "at most 1 MiB": () => [["key", new Uint8Array(1_048_574)]],
    "nothing to loop over": () => undefined,
  };
  for (const [why, act] of Object.entries(bad)) {
    it(`a bad export is logged once, and tried again: ${why}`, async () => {
      const { coordination, errors, join } = world({ partitions: 1 });
      const [one, two] = [new Tables(), new Tables()];
      const a = await join("a", one);
      fill(one, 10, 1);
      one.export = act as Tables["export"];
      await join("b", two);
      await coordination.advance(90_000);
      const logged = errors.filter((line) => line.startsWith("export() failed"));
      assertEquals(logged.length, 1);
      assert(logged[0]!.includes(why), logged[0]);
      assertEquals(a.replicas(0 as never).length, 1);
      one.export = Tables.prototype.export;
      await coordination.advance(70_000);
      assertEquals([a.replicas(0 as never).length, differences(two, one)], [2, []]);
    });
  }

  it("an import that stops early does not count", async () => {
    const { coordination, errors, join } = world({ partitions: 1 });
    const [one, two] = [new Tables(), new Tables()];
    const a = await join("a", one);
    fill(one, 10, 1);
    two.import = async (_, entries) => {
      for await (const _ of entries) break;
    };
    await join("b", two);
    await coordination.advance(10_000);
    assert(errors[0]!.includes("loop to their end"), errors[0]);
    assertEquals(a.replicas(0 as never).length, 1);
  });

  it("close() hands off the last replica, even if the member will return", async () => {
    for (const durable of [false, true]) {
      const coordination = inMemory("raft", {
        durable,
        load: async () => {
          const { MemoryStorage, RaftStrategy } = await import("../../coordination/raft/mod.ts");
          return (around) =>
            new RaftStrategy({ ...around, leaseMs: 2_500, stores: new MemoryStorage() });
        },
      });
      const { join } = world({ partitions: 1, replicas: 1, coordination });
      const [one, two] = [new Tables(), new Tables()];
      const a = await join("a", one);
      fill(one, 100, 1);
      const first = copyOf(one);
      await join("b", two);
      await coordination.advance(10_000);
      await a.close();
      assertEquals(differences(two, first), [], `durable: ${durable}`);
    }
  });

  it("hooks run beside it, while the data is there", async () => {
    const { coordination, join } = world({ partitions: 4, replicas: 1 });
    const seen: number[] = [];
    const one = new Tables();
    const two = new Tables();
    const hooksOf = (tables: Tables): ClusterOptions["hooks"] => ({
      partitionAssigned: ({ partition }) => seen.push(tables.of(partition).size),
      partitionUnassigned: ({ partition }) => seen.push(-tables.of(partition).size),
    });
    await join("a", one, { hooks: hooksOf(one)! });
    fill(one, 400);
    seen.length = 0;
    await join("b", two, { hooks: hooksOf(two)! });
    await coordination.advance(20_000);
    assertEquals(seen.sort(), [-100, -100, 100, 100]);
  });

  it("rejects invalid options", () => {
    const make = (options: object) => () =>
      new Cluster({ advertiseAddr: "127.0.0.1:1", replicas: 1, ...options });
    const provide = new Tables();
    assertThrows(make({ provide: {} }), TypeError, "provide.export");
    assertThrows(make({ provide, replicas: undefined }), TypeError, "'replicas' must be given");
    assertThrows(make({ provide, coordination: gossip() }), TypeError, "raft() beside 'provide'");
    const limits = { bytesPerSecond: 0 };
    assertThrows(make({ provide: Object.assign(new Tables(), { limits }) }), RangeError, "limits");
    assertEquals(make({ provide })().config.provide, true);
  });
});

describe("provide over HTTP/2", needs("net", "read", "write", "env", "sys"), () => {
  it("durable data survives a full shutdown", async () => {
    const dir = await mkdtemp(`${tmpdir()}/provide-`);
    try {
      const kept = Object.assign(new Tables(), { durable: true });
      const join = () =>
        Cluster.join({
          name: "a",
          listen: "127.0.0.1:0",
          partitions: 4,
          replicas: 1,
          provide: kept,
          coordination: raft({ dir, leaseMs: 500 }),
          closeOnSignals: false,
        });
      await (await join()).close();
      fill(kept, 100);
      const first = copyOf(kept);
      await using a = await join();
      for await (const { partitions } of a.watch()) {
        if (partitions.every(({ leader }) => leader?.self)) break;
      }
      assertEquals([differences(kept, first), kept.calls], [[], []]);
    } finally {
      await rm(dir, { recursive: true });
    }
  });

  it("a new member gets everything", async () => {
    const [one, two] = [new Tables(), new Tables()];
    const join = (name: string, provide: DataProvider, seeds: readonly string[] = []) =>
      Cluster.join({
        name,
        seeds,
        provide,
        listen: "127.0.0.1:0",
        partitions: 4,
        replicas: 2,
        coordination: raft({ leaseMs: 500 }),
        closeOnSignals: false,
      });
    await using a = await join("a", one);
    fill(one, 10_000);
    one.of(0).set("large", new Uint8Array(1_000_000).fill(7));
    await using b = await join("b", two, [a.self.addr]);
    for await (const { partitions } of b.watch()) {
      if (partitions.every(({ replicas }) => replicas.length === 2)) break;
    }
    assertEquals(differences(two, one), []);
  });
});
