// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import { after, describe, it } from "node:test";
import {
  needsEtcd,
  sideBySide,
  startEtcd,
  type TestEtcd,
} from "./coordination/etcd/client/_harness.ts";
import type { Cluster } from "./cluster.ts";
import { GOSSIP } from "./coordination/embedded.ts";
import { ClusterError } from "./coordination/errors.ts";
import {
  externalBackend,
  type TestBackend,
  virtualBackend,
} from "./coordination/external/_harness_backends.ts";
import { EtcdGateway, etcdKeyValue } from "./coordination/etcd/mod.ts";
import { inMemory, memory } from "./coordination/memory/memory.ts";
import {
  needsPostgres,
  startPostgres,
  type TestPostgres,
} from "./coordination/postgres/_harness.ts";
import { PostgresKeyValue } from "./coordination/postgres/mod.ts";
import { systemClock } from "../kit/clock.ts";
import type { ClusterOptions } from "./options.ts";

const SMALL = { partitions: 6 };
/** With more, a slow machine delays the renewal of leases, and reports members as down. */
const TESTS_AT_ONCE = 4;

const namesOf = (members: Cluster["members"]) => members.map(({ name }) => name);
const led = (one: Cluster) => one.partitions.filter(({ leader }) => leader?.self).length;
const tableOf = (one: Cluster) => one.partitions.map(({ replicas }) => namesOf(replicas));

type Test = (cluster: ReturnType<typeof clusterOn>) => Promise<void>;
type It = (name: string, test: Test) => void;

describe("Cluster with raft()", () => {
  const test: It = (name, test) => void it(name, () => run(test, virtualBackend(memory())));
  whoeverDecides(test);
  whereMembersAgree(test);
});

describe("Cluster with gossip()", () => {
  whoeverDecides((name, test) =>
    it(name, () => run(test, virtualBackend(inMemory("gossip", GOSSIP))))
  );
});

describe("Cluster with etcd()", needsEtcd(), () => {
  let etcd: Promise<TestEtcd> | undefined;
  const it = sideBySide(TESTS_AT_ONCE);
  const test: It = (name, test) =>
    it(name, async () => {
      const { endpoints } = await (etcd ??= startEtcd());
      await run(
        test,
        externalBackend(() => etcdKeyValue(new EtcdGateway({ endpoints, timeoutMs: 700 }))),
      );
    });
  after(async () => await (await etcd)?.close());
  whoeverDecides(test);
  whereMembersAgree(test);
});

describe("Cluster with postgres(), through PgBouncer", needsPostgres(), () => {
  let server: Promise<TestPostgres> | undefined;
  const it = sideBySide(TESTS_AT_ONCE);
  const test: It = (name, test) =>
    it(name, async () => {
      const started = await (server ??= startPostgres());
      const pool = await started.pool({ connectionString: started.bouncerUrl });
      const options = { pool, table: "ck_cluster", clock: systemClock(), leaseMs: 5_000 };
      await run(test, externalBackend(() => new PostgresKeyValue(options)));
    });
  after(async () => await (await server)?.close());
  whoeverDecides(test);
  whereMembersAgree(test);
});

function run(test: Test, ground: TestBackend): Promise<void> {
  return test(clusterOn(ground)).finally(() => ground.close());
}

function clusterOn(ground: TestBackend) {
  return async (names: readonly string[], options: Partial<ClusterOptions> = {}) => {
    const join = (name: string, more: Partial<ClusterOptions> = {}) =>
      ground.join(name, { ...options, ...more });
    const members = await Promise.all(names.map((name) => join(name)));
    await ground.after(10_000, () => assertSettled(members));
    return { ground, members: members as [Cluster, Cluster, Cluster, Cluster], join };
  };
}

function assertSettled(all: readonly Cluster[]): void {
  for (const one of all) {
    assertEquals([one.members.length, one.health.reasons], [all.length, []]);
    assert(Math.abs(led(one) - one.partitions.length / all.length) < 1, `one leads ${led(one)}`);
  }
}

function eventsOf(one: Cluster): string[] {
  const events: string[] = [];
  for (const type of ["down", "up", "leave", "join"] as const) {
    one.addEventListener(type, ({ detail }) => events.push(`${type} ${detail.member.name}`));
  }
  return events;
}

function whoeverDecides(it: It): void {
  it("one member alone leads everything at once", async (cluster) => {
    const { join } = await cluster([]);
    const a = await join("a");
    assertEquals(
      [namesOf(a.members), led(a), a.health],
      [["a"], 64, {
        status: "healthy",
        ready: true,
        reasons: [],
        failureTolerance: 0,
      }],
    );
    assert(a.isLeader("user:42") && a.isReplica("user:42"));
    await a.close();
  });

  it("all members see the same members, leaders and replicas, spread evenly", async (cluster) => {
    const { ground, members } = await cluster(["a", "b", "c", "d"]);
    await ground.after(0, () => {
      for (const one of members) {
        assertEquals(namesOf(one.members), ["a", "b", "c", "d"]);
        const { failureTolerance, ...health } = one.health;
        assertEquals([led(one), health], [16, { status: "healthy", ready: true, reasons: [] }]);
        // Four members have three voters, where the members vote.
        assertEquals(
          failureTolerance,
          ["raft", "memory"].includes(one.config.coordination) ? 1 : 2,
        );
        assertEquals(tableOf(one), tableOf(members[0]));
      }
      assertEquals(members.filter((one) => one.isLeader("user:42")).length, 1);
    });
  });

  it("leaders fail over after a crash, and a restarted member is up again", async (cluster) => {
    const { ground, members: [, b, c], join } = await cluster(["a", "b", "c"]);
    const events = eventsOf(b);
    ground.crash("a");
    await ground.after(20_000, () => {
      assertEquals([led(b) + led(c), b.health.status], [64, "degraded"]);
      assertEquals(events, ["down a"]);
    });
    await join("a");
    await ground.after(5_000, () => assertEquals(events, ["down a", "up a"]));
  });

  it("a member that stays down is evicted, and is missed until it is removed", async (cluster) => {
    const { ground, members: [a, b] } = await cluster(["a", "b", "c"], {
      ...SMALL,
      evictAfterMs: 2_000,
    });
    const events = eventsOf(a);
    ground.crash("c");
    await ground.after(25_000, () => {
      assertEquals([namesOf(a.members), events], [["a", "b"], ["down c", "leave c"]]);
      for (const { health } of [a, b]) assertMatch(health.reasons.join(), /^"c" was evicted/);
    });
    await b.remove("c");
    await ground.after(5_000, () => assertSettled([a, b]));
  });

  it("close() hands off all partitions immediately and is reported as a leave", async (cluster) => {
    const { ground, members: [a, b, c] } = await cluster(["a", "b", "c"]);
    const reasons: string[] = [];
    b.addEventListener("leave", ({ detail }) => reasons.push(detail.reason));
    await a.close();
    await ground.after(2_000, () => {
      assertEquals([led(b) + led(c), namesOf(b.members), reasons], [64, ["b", "c"], ["left"]]);
    });
    assertThrows(() => a.watch(), Error, "stopped");
  });

  it("advertises its attributes and their updates", async (cluster) => {
    const { ground, members: [a, b] } = await cluster(["a", "b"], {
      ...SMALL,
      services: { http: ":3000" },
      metadata: { gpu: "yes" },
      zone: "one",
    });
    const seen = () => b.members.find(({ name }) => name === "a")!;
    assertEquals(seen().services, { http: `${a.self.addr.split(":")[0]}:3000` });
    await a.updateSelf({ metadata: { gpu: "busy" } });
    assertEquals(a.self.metadata, { gpu: "busy" });
    await ground.after(2_000, () => {
      assertEquals([seen().metadata, seen().zone], [{ gpu: "busy" }, "one"]);
    });
  });

  it("a member drains itself, and holds nothing", async (cluster) => {
    const { members: [a, b] } = await cluster(["a", "b", "c"], SMALL);
    await a.drain("a");
    assert(a.partitions.every(({ replicas }) => !namesOf(replicas).includes("a")));
    assertEquals([led(a), b.members.length], [0, 3]);
  });

  it("refuses other partitions and another secret, and takes over what the cluster has", async (cluster) => {
    const { members: [a], join } = await cluster(["a", "b"], { secret: "one", partitions: 16 });
    const refused = async (options: Partial<ClusterOptions>) =>
      (await assertRejects(() => join("c", options), ClusterError)).reason;
    assertEquals(await refused({ partitions: 7 }), "otherSettings");
    assertEquals(await refused({ hash: "md5" }), "otherSettings");
    assertEquals(await refused({ secret: "two" }), "otherSecret");
    assertEquals(namesOf(a.members), ["a", "b"]);
  });

  it("watch() gives the latest view, whose number grows, and ends with the member", async (cluster) => {
    const { ground, members: [a], join } = await cluster(["a"], SMALL);
    const views: [version: number, members: number][] = [];
    const watching = (async () => {
      for await (const { version, members } of a.watch()) views.push([version, members.length]);
    })();
    await join("b");
    await ground.after(2_000, () => assertEquals(a.members.length, 2));
    await a.close();
    await watching;
    assertEquals([views[0]![1], views.some(([, members]) => members === 2)], [1, true]);
    assertEquals(views, views.toSorted(([one], [other]) => one - other));
  });

  it("data follows its partition through joins and leaves, and only replicas keep it", async (cluster) => {
    const data = new Map<string, Map<number, string>>();
    const { ground, join: joinPlain } = await cluster([], { partitions: 12, replicas: 2 });
    const led = new Set<string>();
    const join = (name: string) => {
      const own = new Map<number, string>();
      data.set(name, own);
      return joinPlain(name, {
        hooks: {
          partitionAssigned: ({ partition, from }) => {
            const source = from[0] && data.get(from[0].name)!.get(partition);
            if (from.length > 0 && source === undefined) throw new Error("nothing there");
            own.set(partition, source ?? `made by ${name}`);
          },
          partitionUnassigned: ({ partition }) => void own.delete(partition),
          leaderElected: ({ partition, signal }) => {
            led.add(`${name} ${partition}`);
            signal.addEventListener("abort", () => led.delete(`${name} ${partition}`));
          },
        },
      });
    };
    const a = await join("a");
    assertEquals([data.get("a")!.size, led.size], [12, 12]);
    const b = await join("b");
    const c = await join("c");
    await ground.after(20_000, () => {
      assertSettled([a, b, c]);
      for (const [name, own] of data) {
        const held = a.partitions.filter(({ replicas }) => namesOf(replicas).includes(name));
        assertEquals([...own.keys()].sort((x, y) => x - y), held.map(({ id }) => id));
        assert([...own.values()].every((value) => value === "made by a"), `${[...own]}`);
      }
      assertEquals(
        [...led].sort(),
        a.partitions.map(({ id, leader }) => `${leader!.name} ${id}`).sort(),
      );
    });
    await a.close();
    await b.close();
    assertEquals([...data.get("c")!.values()], new Array(12).fill("made by a"));
    await ground.after(2_000, () => {
      assertEquals(c.partitions.filter(({ leader }) => leader?.self).length, 12);
    });
  });
}

function whereMembersAgree(it: It): void {
  const keys = Array.from({ length: 24 }, (_, at) => `key ${at}`);
  const write = (one: Cluster) => Promise.all(keys.map((key) => one.store("s").set(key, key)));
  const read = (one: Cluster) => Promise.all(keys.map((key) => one.store("s").get(key)));

  it("a store loses nothing in a crash, and the next leader has a larger token", async (cluster) => {
    const { ground, members: [a, b, c] } = await cluster(["a", "b", "c"], { partitions: 6 });
    await write(b);
    const { id } = a.partitions.find(({ leader }) => leader?.self)!;
    const { token } = a.leadership(id)!;
    ground.crash("a");
    assertEquals(await read(c), keys);
    await ground.after(5_000, () => assert((b.leadership(id) ?? c.leadership(id))!.token > token));
  });

  it("a store outlives all members that it began on", async (cluster) => {
    const { members: [a, b], join } = await cluster(["a", "b"], { partitions: 4 });
    await write(a);
    const c = await join("c");
    await a.close();
    await b.close();
    assertEquals(await read(c), keys);
  });

  it("a backup is restored, with larger tokens", async (cluster) => {
    const { members: [a, b] } = await cluster(["a", "b"], { partitions: 4 });
    await write(a);
    const backup = await new Response(a.backup()).blob();
    const tokenOf = (key: string) => (a.leadership(key) ?? b.leadership(key))!.token;
    const before = tokenOf("key");
    await a.store("s").clear();
    await b.restore(backup.stream());
    assertEquals(await read(a), keys);
    assert(tokenOf("key") > before);
  });

  it("updates of an entry, and of a setting, by all at once happen once each", async (cluster) => {
    const { ground, members } = await cluster(["a", "b", "c"], { partitions: 3 });
    await Promise.all([...members, ...members].flatMap((one) => [
      one.store<number>("s").update("count", (count = 0) => count + 1),
      one.setting<number>("count").update((count = 0) => count + 1),
    ]));
    assertEquals(await members[1].store("s").get("count"), 6);
    const seen = () => members.map((one) => one.setting("count").value);
    await ground.after(1_000, () => assertEquals(seen(), [6, 6, 6]));
    await members[2].setting("count").set(undefined);
    await ground.after(1_000, () => assertEquals(members.flatMap((one) => one.settings), []));
  });

  it("a lone member's replacement under another name is healthy", async (cluster) => {
    const { ground, join } = await cluster(["a"], { ...SMALL, evictAfterMs: 2_000 });
    ground.crash("a");
    const b = await join("b");
    await ground.after(25_000, () => assertSettled([b]));
  });

  it("rejects a duplicate name and the removal of a live member", async (cluster) => {
    const { members: [a], join } = await cluster(["a", "b"], SMALL);
    assertEquals((await assertRejects(() => join("b"), ClusterError)).reason, "nameTaken");
    assertEquals((await assertRejects(() => a.remove("b"), ClusterError)).reason, "alive");
  });

  it("transfers a leadership to the named replica", async (cluster) => {
    const { members: [a, b] } = await cluster(["a", "b"], SMALL);
    const { id } = a.partitions.find(({ leader }) => leader?.self)!;
    const before = a.leadership(id)!;
    await b.pauseRebalancing(60_000);
    await b.transferLeadership(id, "b");
    assert(before.signal.aborted && b.leadership(id)!.token > before.token);
  });
}
