import { assert, assertEquals, assertLessOrEqual, assertRejects, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { Cluster } from "./cluster.ts";
import { ClusterError } from "./errors.ts";
import { memory, type MemoryCoordination } from "./memory.ts";
import type { ClusterOptions } from "./options.ts";

const silent = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };

/** Members of one cluster that have settled. */
async function cluster(
  names: readonly string[],
  options: Partial<ClusterOptions> = {},
): Promise<{ readonly coordination: MemoryCoordination; readonly members: readonly Cluster[] }> {
  const coordination = memory();
  const members = await Promise.all(
    names.map((name) => Cluster.join({ name, coordination, logger: silent, ...options })),
  );
  await coordination.advance(5_000);
  return { coordination, members };
}

const namesOf = (members: Cluster["members"]) => members.map(({ name }) => name);
const led = (one: Cluster) => one.partitions.filter(({ leader }) => leader?.self).length;

describe("Cluster", () => {
  it("one member alone leads everything at once", async () => {
    const { members: [a] } = await cluster(["a"]);
    assertEquals([namesOf(a!.members), led(a!), a!.health.status], [["a"], 64, "healthy"]);
    assert(a!.isLeader("user:42") && a!.isReplica("user:42"));
    assertEquals(a!.leader("user:42")!.self, true);
    await a!.close();
  });

  it("all members see the same members, leaders and replicas, spread evenly", async () => {
    const { members } = await cluster(["a", "b", "c", "d"]);
    for (const one of members) {
      assertEquals(namesOf(one.members), ["a", "b", "c", "d"]);
      assertEquals([led(one), one.health], [16, { status: "healthy", ready: true, reasons: [] }]);
      assertEquals(namesOf(one.replicas("user:42")), namesOf(members[0]!.replicas("user:42")));
      assertEquals(one.version, members[0]!.version);
    }
    assertEquals(members.filter((one) => one.isLeader("user:42")).length, 1);
  });

  it("after a crash others lead within two leases, and the dead one is out after a while", async () => {
    const { coordination, members: [a, b, c] } = await cluster(["a", "b", "c"], {
      evictAfterMs: 10_000,
    });
    const events: string[] = [];
    for (const type of ["down", "leave"] as const) {
      b!.addEventListener(type, ({ detail }) => events.push(`${type} ${detail.member.name}`));
    }
    coordination.crash("a");
    await coordination.advance(5_000);
    assertEquals(led(b!) + led(c!), 64);
    assertEquals([b!.health.status, events], ["degraded", ["down a"]]);
    await coordination.advance(12_000);
    assertEquals([namesOf(c!.members), events], [["b", "c"], ["down a", "leave a"]]);
    assertEquals(a!.self.name, "a");
  });

  it("who closes hands on everything at once", async () => {
    const { coordination, members: [a, b, c] } = await cluster(["a", "b", "c"]);
    const reasons: string[] = [];
    b!.addEventListener("leave", ({ detail }) => reasons.push(detail.reason));
    await a!.close();
    await coordination.advance(10); // b may hear of it a moment later
    assertEquals([led(b!) + led(c!), namesOf(b!.members), reasons], [64, ["b", "c"], ["left"]]);
    assertThrows(() => a!.watch(), Error, "stopped");
    await a!.close(); // once more does nothing
  });

  it("a member that was cut off leads nothing, before others do", async () => {
    const { coordination, members } = await cluster(["a", "b", "c"]);
    coordination.split(["a"], ["b", "c"]);
    for (let step = 0; step < 100; step++) {
      await coordination.advance(100);
      for (let partition = 0; partition < 64; partition++) {
        const leaders = members.filter((one) => one.isLeader(one.partitions[partition]!.id));
        assertLessOrEqual(leaders.length, 1);
      }
    }
    assertEquals([led(members[1]!) + led(members[2]!), members[0]!.health.status], [
      64,
      "critical",
    ]);
    coordination.split();
    await coordination.advance(10_000);
    assertEquals(members[0]!.health.status, "healthy");
  });

  it("a member that comes back after a crash is up, and says how long it was away", async () => {
    const { coordination, members: [a] } = await cluster(["a", "b", "c"]);
    const away: number[] = [];
    a!.addEventListener("up", ({ detail }) => away.push(detail.offlineMs));
    coordination.crash("c");
    await coordination.advance(20_000);
    await Cluster.join({ name: "c", coordination, logger: silent });
    assertEquals([away.length, Math.round(away[0]! / 5_000)], [1, 4]);
  });

  it("who goes on alone after a majority was lost leads with new tokens", async () => {
    const { coordination, members: [a] } = await cluster(["a", "b", "c"], { partitions: 8 });
    const tokens = () => a!.partitions.map(({ id }) => a!.leadership(id)?.token ?? 0);
    const before = Math.max(...tokens());
    coordination.crash("b");
    coordination.crash("c");
    await coordination.advance(30_000);
    assertEquals(led(a!), 8);
    assert(tokens().every((token) => token > before), `${tokens()} after ${before}`);
  });

  it("drains, removes, transfers and pauses", async () => {
    const { coordination, members: [a, b, c] } = await cluster(["a", "b", "c", "d"]);
    const { leader, replicas } = a!.partitions[0]!;
    const other = replicas.find((one) => one !== leader)!;
    await a!.transferLeadership(a!.partitions[0]!.id, other.name);
    await coordination.advance(10); // b hears of it a moment later
    assertEquals(b!.partitions[0]!.leader!.name, other.name);
    const outsider = a!.members.find((one) => !replicas.includes(one))!;
    const refused = await assertRejects(
      () => a!.transferLeadership(a!.partitions[0]!.id, outsider.name),
      ClusterError,
    );
    assertEquals(refused.reason, "notReplica");

    await b!.drain("d");
    assert(a!.partitions.every((one) => !namesOf(one.replicas).includes("d")));
    assertEquals((await assertRejects(() => a!.remove("d"), ClusterError)).reason, "alive");
    coordination.crash("d");
    await coordination.advance(5_000);
    await a!.remove("d");
    await coordination.advance(10);
    assertEquals(namesOf(c!.members), ["a", "b", "c"]);
    assertEquals((await assertRejects(() => a!.remove("d"), ClusterError)).reason, "gone");

    await a!.pauseRebalancing(60_000);
    await Cluster.join({ name: "e", coordination, logger: silent });
    await coordination.advance(10_000);
    const { moves } = await a!.rebalance({ dryRun: true });
    assert(moves.length > 0 && moves.every(({ to }) => to.name === "e"));
    assert(a!.partitions.every((one) => !namesOf(one.replicas).includes("e")));
    assertEquals((await a!.rebalance()).moves.length, moves.length);
    assert(a!.partitions.some((one) => namesOf(one.replicas).includes("e")));
  });

  it("tells the others what it says of itself, now and after a change", async () => {
    const { coordination, members: [a, b] } = await cluster(["a", "b"], {
      services: { http: ":3000", grpc: "10.9.9.9:9000" },
      metadata: { gpu: "yes" },
      zone: "one",
    });
    const host = a!.self.addr.split(":")[0];
    const seen = () => b!.members.find(({ name }) => name === "a")!;
    assertEquals(seen().services, { http: `${host}:3000`, grpc: "10.9.9.9:9000" });
    await a!.updateSelf({ metadata: { gpu: "busy" } });
    await coordination.advance(1_000);
    assertEquals([seen().metadata, seen().zone], [{ gpu: "busy" }, "one"]);
  });

  it("refuses a name that runs, other partitions and another secret, and changes nothing", async () => {
    const { coordination, members: [a] } = await cluster(["a", "b"], { secret: "one" });
    const version = a!.version;
    const join = (options: Partial<ClusterOptions>) =>
      assertRejects(
        () => Cluster.join({ coordination, logger: silent, secret: "one", ...options }),
        ClusterError,
      );
    assertEquals((await join({ name: "c", partitions: 7 })).reason, "otherSettings");
    assertEquals((await join({ name: "c", hash: "md5" })).reason, "otherSettings");
    assertEquals((await join({ name: "c", secret: "two" })).reason, "otherSecret");
    assertEquals((await join({ name: "b" })).reason, "nameTaken");
    await coordination.advance(10_000);
    assertEquals([a!.version, namesOf(a!.members)], [version, ["a", "b"]]);
  });

  it("settings are at hand everywhere, and no increment is lost", async () => {
    const { coordination, members } = await cluster(["a", "b", "c"]);
    const [a, b] = members as [Cluster, Cluster];
    await a.setting<object>("flags").set({ new: true, key: Uint8Array.of(1, 2) });
    assertEquals([a.setting("flags").value, a.settings], [
      { new: true, key: Uint8Array.of(1, 2) },
      ["flags"],
    ]);
    const counts = members.map((one) => one.setting<number>("count"));
    await Promise.all(
      counts.flatMap((count) =>
        Array.from({ length: 20 }, () => count.update((old = 0) => old + 1))
      ),
    );
    await coordination.advance(10);
    assertEquals(counts.map(({ value }) => value), [60, 60, 60]);
    const seen: unknown[] = [];
    const watching = (async () => {
      for await (const value of b.setting("flags").watch()) {
        seen.push(value);
        if (value === undefined) return;
      }
    })();
    await a.setting("flags").set(undefined);
    await coordination.advance(10);
    await watching;
    assertEquals([seen.length, seen.at(-1), b.settings], [2, undefined, ["count"]]);
    const tooLarge = await assertRejects(
      () => a.setting("text").set("x".repeat(1_100_000)),
      ClusterError,
    );
    assertEquals(tooLarge.reason, "tooLarge");
    const error = await assertRejects(
      () => a.setting("date").set({ at: [new Date(0)] }),
      TypeError,
    );
    assert((error as Error).message.includes("the value.at[0] is a Date"), String(error));
  });

  it("watch() gives the latest view, and ends with the member", async () => {
    const { coordination, members: [a] } = await cluster(["a"]);
    const views: number[] = [];
    const watching = (async () => {
      for await (const { members } of a!.watch()) views.push(members.length);
    })();
    await Cluster.join({ name: "b", coordination, logger: silent });
    await coordination.advance(1_000);
    await a!.close();
    await watching;
    assertEquals([views[0], views.includes(2)], [1, true]);
  });
});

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

  it("data follows its partition when members join and leave, and only holders have it", async () => {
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

  it("a thousand that hang, and call every read, hold up nothing but their partitions", async () => {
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
    assertEquals([a.health.reasons, led(a), b.members.length], [
      [
        "1000 partitions with fewer than 2 copies",
      ],
      1_000,
      2,
    ]);
  });

  it("one that fails is called again, and its partition waits", async () => {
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

describe("options of Cluster", () => {
  const wrong: Readonly<Record<string, readonly [Record<string, unknown>, string]>> = {
    "no address": [{ advertiseAddr: "10.0.0.1" }, "advertiseAddr"],
    "an unknown option": [{ advertiseAddr: ":1", replica: 3 }, "replica"],
    "no copies": [{ advertiseAddr: ":1", replicas: 0 }, "replicas"],
    "too many partitions": [{ advertiseAddr: ":1", partitions: 5_000 }, "partitions"],
    "an unknown hash": [{ advertiseAddr: ":1", hash: "sha1" }, "hash"],
    "a service without a port": [{ advertiseAddr: ":1", services: { http: "x" } }, "services.http"],
    "an unknown hook": [{ advertiseAddr: ":1", hooks: { onLeader: () => {} } }, "onLeader"],
    "discovery alone": [
      { advertiseAddr: ":1", discovery: { discover: () => [] } },
      "minClusterSize",
    ],
    "a weight below 0": [{ advertiseAddr: ":1", weight: -1 }, "weight"],
    "a name with a line break": [{ advertiseAddr: ":1", name: "a\nb" }, "name"],
  };
  for (const [what, [options, named]] of Object.entries(wrong)) {
    it(`${what} is refused, and named`, () => {
      const error = assertThrows(() => new Cluster(options as never), Error) as Error;
      assert(error.message.includes(named), error.message);
    });
  }
});
