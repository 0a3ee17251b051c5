// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Cluster } from "../cluster.ts";
import { memory, type MemoryCoordination } from "../coordination/memory/memory.ts";
import { seeded } from "../../kit/pure/_harness_seeded.ts";
import { Machines, namesOf } from "./_harness.ts";

const silent = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };
const led = (one: Cluster) => one.partitions.filter(({ leader }) => leader?.self).length;

describe("hooks", () => {
  /** An application that keeps something for each partition, and copies it from who has it. */
  function application() {
    const data = new Map<string, Map<number, string>>();
    const work: string[] = [];
    const join = (name: string, coordination: MemoryCoordination) => {
      const own = new Map<number, string>();
      data.set(name, own);
      return Cluster.join({
        name,
        coordination,
        partitions: 12,
        replicas: 2,
        logger: silent,
        hooks: {
          partitionAssigned: ({ partition, from }) => {
            const source = from[0] && data.get(from[0].name)!.get(partition);
            if (from.length > 0 && source === undefined) throw new Error("nothing there");
            own.set(partition, source ?? `made by ${name}`);
          },
          partitionUnassigned: ({ partition }) => void own.delete(partition),
          leaderElected: async ({ partition, signal }) => {
            work.push(`${name} leads ${partition}`);
            await new Promise((resolve) => signal.addEventListener("abort", resolve));
            work.push(`${name} led ${partition}`);
          },
        },
      });
    };
    return { data, work, join };
  }

  it("data follows its partition through joins and leaves, and only replicas keep it", async () => {
    const coordination = memory();
    const { data, join } = application();
    const a = await join("a", coordination);
    assertEquals(data.get("a")!.size, 12);
    const b = await join("b", coordination);
    const c = await join("c", coordination);
    await coordination.advance(10_000);
    for (const [name, own] of data) {
      const held = a.partitions.filter(({ replicas }) => namesOf(replicas).includes(name));
      assertEquals([...own.keys()].sort((x, y) => x - y), held.map(({ id }) => id));
      assert([...own.values()].every((value) => value === "made by a"));
    }
    await a.close();
    await b.close();
    assertEquals([...data.get("c")!.values()], new Array(12).fill("made by a"));
    assertEquals(led(c), 12);
  });

  /** For each copy that starts while its partition is led, whether the leader sees the member as adding. */
  function observedCopies(options) {
    const seen: boolean[] = [];
    const machines = new Machines({
      ...options,
      minClusterSize: 3,
      hooks: {
        partitionAssigned({ cluster: { self }, partition, from }) {
          if (from.length === 0) return;
          const leader = machines.all.find(({ cluster }) => cluster.isLeader(partition));
          if (leader) seen.push(leader.cluster.partitions[partition].adding?.name === self.name);
        },
      },
    });
    return { machines, seen };
  }

  it("a copy starts once the leader sees its member as adding, also in a new cluster", async () => {
    const { machines, seen } = observedCopies({ replicas: 3 });
    const random = seeded(1);
    machines.network.latencyMs = () => 0.25 + 100 * random() ** 4;
    for (const names of ["abc", "de"]) {
      for (const name of names) machines.start(name);
      await machines.advance(15_000);
    }
    machines.assertOneCluster("abcde");
    assert(seen.length >= 24, `${seen.length} copies`);
    assertEquals(new Set(seen), new Set([true]));
  });

  it("a copy for a joining member also waits", async () => {
    const { machines, seen } = observedCopies({ replicas: 2 });
    const random = seeded(1);
    machines.network.latencyMs = () => 0.25 + 100 * random() ** 4;
    for (const names of ["abc", "d"]) {
      seen.length = 0;
      for (const name of names) machines.start(name);
      await machines.advance(15_000);
    }
    assertEquals(new Set(seen), new Set([true]));
  });

  it("a copy waits for a leader whose application is blocked, until it leads no more", async () => {
    const { machines, seen } = observedCopies({ replicas: 3, thread: true, maxBlockMs: 4_000 });
    for (const name of "abc") machines.start(name);
    await machines.advance(10_000);
    seen.length = 0;
    for (const name of "abc") machines.of(name).application.pause(10_000);
    machines.start("d");
    await machines.advance(30_000);
    machines.assertOneCluster("abcd");
    assertEquals(new Set(seen), new Set([true]));
  });

  it("work under a leadership ends before the next one begins", async () => {
    const coordination = memory();
    const { work, join } = application();
    const a = await join("a", coordination);
    await join("b", coordination);
    await coordination.advance(10_000);
    await a.close();
    await coordination.advance(1_000);
    for (let partition = 0; partition < 12; partition++) {
      const own = work.filter((line) => line.endsWith(` ${partition}`));
      own.forEach((line, i) => {
        const [name, what] = line.split(" ");
        if (i % 2 === 0) assertEquals(what, "leads");
        else assertEquals([name, what], [own[i - 1]!.split(" ")[0], "led"]);
      });
      assertEquals(own.at(-1), `b leads ${partition}`);
    }
  });

  it("a thousand hung hooks that call every read block only their own partitions", async () => {
    const coordination = memory();
    const join = (name: string, hangs: boolean) =>
      Cluster.join({
        name,
        coordination,
        partitions: 1_000,
        logger: silent,
        ...(hangs && {
          hooks: {
            partitionAssigned: async ({ cluster, partition, signal }) => {
              cluster.replicas(partition);
              cluster.isLeader(partition);
              cluster.health;
              await new Promise((resolve) => signal.addEventListener("abort", resolve));
            },
          },
        }),
      });
    const a = await join("a", false);
    const b = await join("b", true);
    await coordination.advance(60_000);
    assertEquals(
      [a.health.reasons, led(a), b.members.length],
      [
        [
          "1000 partitions with fewer than 2 replicas",
        ],
        1_000,
        2,
      ],
    );
  });

  it("a failed hook is retried while its partition waits", async () => {
    const coordination = memory();
    let calls = 0;
    const a = await Cluster.join({
      name: "a",
      coordination,
      partitions: 1,
      logger: silent,
      hooks: {
        partitionAssigned: () => {
          if (++calls < 4) throw new Error("not yet");
        },
      },
    });
    assertEquals([calls, a.isLeader("x")], [4, true]);
  });
});
