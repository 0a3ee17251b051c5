// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assert, assertEquals } from "@std/assert";
import { GOSSIP } from "../coordination/embedded.ts";
import { inMemory } from "../coordination/memory/memory.ts";
import { Cluster, type ClusterEventMap, type JoinOptions, memory } from "../mod.ts";
import { EVENT_TYPES } from "../member/monitoring/event_map.ts";

/** A settled cluster whose members record their events. */
async function recorded(names: string, options: JoinOptions = {}, coordination = memory()) {
  const members: Record<string, Cluster> = {};
  const events: Record<string, CustomEvent[]> = {};
  const join = async (name: string) => {
    const own: CustomEvent[] = events[name] = [];
    const listeners = Object.fromEntries(
      EVENT_TYPES.map((type) => [type, (event: CustomEvent) => own.push(event)]),
    );
    const common = { coordination, partitions: 12, evictAfterMs: 6_000, logger: false } as const;
    members[name] = await Cluster.join({ name, listeners, ...common, ...options });
  };
  for (const name of names) await join(name);
  await coordination.advance(5_000);
  return {
    coordination,
    members,
    join,
    heard: <Type extends keyof ClusterEventMap>(name: string, type: Type) =>
      events[name]!.filter((one) => one.type === type).map(({ detail }) =>
        detail as ClusterEventMap[Type]
      ),
    /** Forgets earlier events, acts, and lets time pass. */
    async step(act: () => unknown, ms = 3_000) {
      for (const own of Object.values(events)) own.length = 0;
      await act();
      await coordination.advance(ms);
    },
  };
}

function partitionsOf(cluster: Cluster) {
  const ids = cluster.partitions.map(({ id }) => id);
  return {
    led: ids.filter((id) => cluster.isLeader(id)),
    held: ids.filter((id) => cluster.isReplica(id)),
  };
}

const causes = (details: readonly { trigger: string; triggerMember: string | undefined }[]) =>
  [
    ...new Set(
      details.map(({ trigger, triggerMember = "" }) => `${trigger} ${triggerMember}`.trim()),
    ),
  ].join();

describe("cluster events", () => {
  it("give the time, the cluster size and the bootstrap flag of a join", async () => {
    const { heard, join } = await recorded("ab");
    await join("c");
    const joins = (name: string) =>
      heard(name, "join").map((one) => [one.member.name, one.clusterSize, one.bootstrap]);
    assertEquals(joins("a"), [["a", 1, true], ["b", 2, false], ["c", 3, false]]);
    assertEquals(joins("c"), [["c", 3, false]]);
    const [, b, c] = heard("a", "join");
    assert(c!.timestampMs - b!.timestampMs >= 5_000);
    assertEquals(causes(heard("a", "partitionChange").slice(0, 12)), "bootstrap");
  });

  it("name what triggered a rebalance and a partition change", async () => {
    const { heard, join, step, members, coordination } = await recorded("abcd");
    const a = members.a!;
    const expect = (cause: string) => {
      for (const type of ["rebalanceStart", "partitionChange", "rebalanceComplete"] as const) {
        for (const name of "ae") {
          assertEquals(
            causes(heard(name, type)),
            cause,
            `${type} on ${name}: ${causes(heard(name, type))}, not ${cause}`,
          );
        }
      }
    };
    await step(() => join("e"));
    expect("join e");
    await step(() => members.b!.updateSelf({ weight: 2 }));
    expect("config b");
    await step(() => coordination.crash("d"), 13_000);
    expect("failure d");
    await step(() => members.c!.leave());
    expect("leave c");
    await a.pauseRebalancing(60_000);
    await join("f");
    await step(() => a.rebalance());
    expect("manual");
    await step(() => join("g"));
    await step(() => a.transferLeadership("key", a.replicas("key")[1]!.name));
    assertEquals(causes(heard("a", "partitionChange")), "manual");
  });

  for (const [type, downMs] of [["up", 4_000], ["join", 12_000]] as const) {
    for (const fault of ["a restart", "a network partition"]) {
      it(`tell a member its own '${type}' after ${fault}, with the partitions that it had`, async () => {
        const { heard, join, step, members, coordination } = await recorded("abcd");
        const had = partitionsOf(members.d!);
        const restarts = fault === "a restart";
        await step(
          () => restarts ? coordination.crash("d") : coordination.split([..."abc"], ["d"]),
          downMs,
        );
        assertEquals(heard("a", type === "up" ? "down" : "leave")[0]!.partitions, had);
        assertEquals(heard("a", "down")[0]!.planned, false);
        await step(() => restarts ? join("d") : coordination.split(), 8_000);
        const { offlineMs } = heard("a", type)[0]!;
        assert(offlineMs! >= downMs);
        for (const name of "ad") {
          assertEquals(
            heard(name, type).map((one) => [one.member.name, one.offlineMs, one.partitions]),
            [["d", offlineMs, had]],
          );
          assertEquals(heard(name, type === "up" ? "join" : "up"), []);
        }
      });
    }
  }

  it("announce a running rebalance to a member that joins during it", async () => {
    let blocked = false;
    const partitionAssigned = () => assert(!blocked);
    const { heard, join, step, coordination } = await recorded("abc", {
      hooks: { partitionAssigned },
    });
    blocked = true;
    await step(() => join("d"));
    await join("e");
    blocked = false;
    await coordination.advance(10_000);
    assertEquals(heard("e", "rebalanceStart").length, heard("e", "rebalanceComplete").length);
    assertEquals(causes(heard("e", "rebalanceStart").slice(0, 1)), "join d");
  });

  it("count members in healthChange, on both sides of a network partition", async () => {
    const { heard, step, coordination } = await recorded("abc");
    await step(() => coordination.split([..."ab"], ["c"]), 5_000);
    const counts = (name: string) => {
      const { clusterSize, liveMembers, downMembers } = heard(name, "healthChange").at(-1)!;
      return [clusterSize, liveMembers, downMembers];
    };
    assertEquals([counts("a"), counts("c")], [[3, 2, ["c"]], [3, 1, ["a", "b"]]]);
  });

  it("name the new owner in partitionUnassigned", async () => {
    const owners: string[] = [];
    await recorded("ab", {
      replicas: 1,
      hooks: { partitionUnassigned: ({ to }) => owners.push(to.map(({ name }) => name).join()) },
    });
    assertEquals(owners, [..."bbbbbb"]);
  });
});

describe("a planned leave", () => {
  for (const kind of ["no data", "a store", "hooks", "gossip()"]) {
    it(`keeps the cluster healthy with ${kind}`, async () => {
      const { heard, step, members } = await recorded(
        "abcd",
        kind === "hooks" ? { hooks: { partitionAssigned() {} } } : {},
        kind === "gossip()" ? inMemory("gossip", GOSSIP) : memory(),
      );
      if (kind === "a store") {
        for (const key of "klmnopqr") await members.a!.store("s").set(key, 1);
      }
      for (const name of "dac") {
        const had = partitionsOf(members[name]!);
        await step(() => members[name]!.leave());
        assertEquals(heard("b", "healthChange"), []);
        assertEquals(heard(name, "healthChange"), []);
        assertEquals(heard("b", "down").map(({ planned }) => planned), [true]);
        assertEquals(heard("b", "leave").map((one) => [one.reason, one.partitions]), [[
          "left",
          had,
        ]]);
      }
    });
  }
});
