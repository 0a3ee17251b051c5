// @ts-nocheck: test code
import { assert, assertEquals, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { Gauge, Registry } from "prom-client";
import { Group, initialVoters, line, wrapped } from "./node/_harness_nodes.ts";
import type { LogStore } from "./log_store.ts";
import type { RaftNode } from "./node/raft_node.ts";
import { raftMetrics, type RaftReading } from "./raft_metrics.ts";

/** Returns a metric's value in scraped text, or `undefined` if it is absent. */
function valueIn(text: string, name: string, ...labels: readonly string[]): number | undefined {
  const found = text.split("\n").find((line) =>
    line.startsWith(`raft_${name}{`) && labels.every((label) => line.includes(label))
  );
  return found === undefined ? undefined : Number(found.slice(found.lastIndexOf(" ") + 1));
}

/** Returns a function that scrapes one metric. */
const scrape = (node: RaftReading) => {
  const registry = raftMetrics({ clusterName: "orders", node });
  return async (name: string, ...labels: readonly string[]) =>
    valueIn(await registry.metrics(), name, ...labels);
};

describe("raftMetrics()", () => {
  it("exports a leader's metrics until it closes", async () => {
    const group = new Group();
    await group.bootstrap(["a", "b", "c"]);
    const node = await group.leader();
    const registry = raftMetrics({ clusterName: "orders", node });
    await group.time.value(node.propose(line("x")));
    await group.agree(["x"]);
    const text = await registry.metrics();
    const value = (name: string, ...labels: string[]) => {
      const found = valueIn(text, name, ...labels);
      assert(found !== undefined, `missing raft_${name} ${labels}`);
      return found;
    };
    assertEquals(value("role", 'role="leader"', 'cluster_name="orders"'), 1);
    assertEquals(value("role", 'role="follower"'), 0);
    assertEquals(value("has_leader"), 1);
    assertEquals(value("proposals_committed_total"), 1);
    assertEquals(value("voters"), 3);
    assertEquals(value("applied_index"), node.status.appliedIndex);
    for (const { id, match } of node.status.peers) {
      assertEquals(value("peer_match_index", `peer="${id}"`), match);
    }
    assertEquals(value("role_changes_total", 'role="leader"'), 1);
    assertEquals(value("durable_index"), node.status.lastIndex);
    const { durations } = node.stats;
    for (const what of ["commit", "persist", "apply"] as const) {
      assert(durations[what].count > 0, what);
      assertEquals(value(`${what}_seconds_count`), durations[what].count);
      assertEquals(value(`${what}_seconds_bucket`, 'le="+Inf"'), durations[what].count);
      const lastBucket = value(`${what}_seconds_bucket`, 'le="8.192"');
      assertEquals(lastBucket, durations[what].atMost.at(-1)![1]);
    }
    assert(text.includes("# TYPE raft_commit_seconds histogram"));
    await group.close();
    assertEquals((await registry.metrics()).trim(), "");
  });

  it("exposes a follower's slow disk on the leader only", async () => {
    const group = new Group();
    const slow = (log: LogStore) =>
      wrapped(log, {
        persist: (effect) =>
          new Promise((resolve, reject) =>
            group.time.setTimer(7, () => log.persist(effect).then(resolve, reject))
          ),
      });
    const bootstrap = initialVoters(["a", "b", "c"]);
    for (const id of ["a", "b"]) await group.start(id, { bootstrap });
    const leader = await group.leader();
    await group.time.value(group.start("c", { bootstrap, wrapLog: slow }));
    await group.time.pass(100);
    for (const text of ["x", "y", "z"]) await group.time.value(leader.propose(line(text)));
    await group.agree(["x", "y", "z"]);
    await group.time.pass(100);
    const read = scrape(leader);
    const quick = leader.id === "a" ? "b" : "a";
    const mean = async (what: string, peer: string) => {
      const count = await read(`${what}_count`, `peer="${peer}"`);
      assert(count !== undefined && count > 0, `${what} of ${peer}`);
      return (await read(`${what}_sum`, `peer="${peer}"`))! / count;
    };
    assert(await mean("peer_append_seconds", "c") >= 0.007);
    assert(await mean("peer_append_seconds", quick) < 0.007);
    assert(await mean("peer_heartbeat_seconds", "c") < 0.007, "heartbeats skip the disk");
    assert(await mean("peer_heartbeat_seconds", quick) < 0.007);
    assertEquals(await scrape(group.node(quick))("peer_append_seconds_count"), undefined);
    await group.close();
  });

  it("counts lost quorums and rejected pre-votes", async () => {
    const group = new Group();
    await group.bootstrap(["a", "b", "c"]);
    const leader = await group.leader();
    await group.time.value(leader.barrier());
    await group.time.pass(50);
    const read = scrape(leader);
    const refused = () => read("pre_votes_refused_total", 'reason="leaderAlive"');
    assertEquals([await refused(), await read("quorums_lost_total")], [0, 0]);
    group.others(leader)[0]!.campaign();
    await group.time.pass(50);
    assertEquals([await refused(), await read("quorums_lost_total")], [1, 0]);
    assertEquals(leader.status.role, "leader");
    group.isolate(leader.id);
    await group.time.until("it steps down", () => leader.status.role !== "leader");
    assertEquals(await read("quorums_lost_total"), 1);
    await group.close();
  });

  it("resets the oldest entry's age only on a successful snapshot", async () => {
    const group = new Group();
    let full = false;
    await group.bootstrap(["a"], {
      wrapSnapshots: (store) =>
        wrapped(store, {
          create: (meta) => full ? Promise.reject(new Error("ENOSPC")) : store.create(meta),
        }),
    });
    const node = await group.leader();
    const read = scrape(node);
    const age = () => read("oldest_entry_age_seconds");
    await group.time.value(node.propose(line("x")));
    await group.time.value(node.snapshot());
    assertEquals(await age(), 0);
    await group.time.pass(9_000);
    assertEquals(await age(), 0, "no entry follows the snapshot");
    await group.time.value(node.propose(line("y")));
    await group.time.pass(5_000);
    full = true;
    assert((await group.time.settled(node.snapshot())).error !== undefined);
    await group.time.value(node.propose(line("z")));
    await group.time.pass(1_000);
    assertEquals(await age(), 6);
    full = false;
    await group.time.value(node.snapshot());
    assertEquals(await age(), 0);
    await group.close();
  });

  it("times snapshot transfers and restores", async () => {
    const group = new Group();
    await group.bootstrap(["a", "b", "c"], { trailingEntries: 0 });
    const leader = await group.leader();
    await group.time.value(leader.propose(line("w")));
    await group.agree(["w"]);
    const offline = group.others(leader)[0]!;
    const [sent, restored] = [scrape(leader), scrape(offline)];
    group.isolate(offline.id);
    for (const text of ["x", "y"]) await group.time.value(leader.propose(line(text)));
    await group.time.value(leader.snapshot());
    await group.time.pass(1_000);
    assertEquals(await sent("snapshot_send_seconds_count"), 0);
    assertEquals(await restored("restore_seconds_count"), 0);
    assert((await restored("oldest_entry_age_seconds"))! >= 1);
    group.heal(offline.id);
    await group.agree(["w", "x", "y"]);
    await group.time.until("the transfer completes", () => leader.stats.snapshots.sent === 1);
    assertEquals(await sent("snapshot_send_seconds_count"), 1);
    assertEquals(await restored("restore_seconds_count"), 1);
    assertEquals(await restored("oldest_entry_age_seconds"), 0, "the snapshot covers all entries");
    await group.close();
  });

  it("registers atomically, and frees the registry when the node closes", async () => {
    const group = new Group();
    await group.bootstrap(["a", "b", "c"]);
    // A node with any result type is accepted.
    const nodes: readonly RaftNode[] = ["a", "b"].map((id): RaftNode<number> => group.node(id));
    const [a, b] = nodes as [RaftNode, RaftNode];
    const registry = new Registry();
    new Gauge({ name: "raft_log_segments", help: "x", registers: [registry] });
    assertThrows(
      () => raftMetrics({ clusterName: "orders", node: a, registry }),
      Error,
      "raft_log_segments",
    );
    assertEquals(registry.getMetricsAsArray().length, 1);
    registry.clear();
    raftMetrics({ clusterName: "orders", node: a, registry });
    const text = await registry.metrics();
    assertThrows(() => raftMetrics({ clusterName: "orders", node: b, registry }), Error, "free");
    assertEquals((await registry.metrics()).length, text.length);
    await group.stop("a");
    raftMetrics({ clusterName: "orders", node: b, registry });
    assertEquals(valueIn(await registry.metrics(), "voters"), 3);
    await group.close();
    assertEquals(registry.getMetricsAsArray(), []);
  });

  it("omits unreadable metrics and serves the rest", async () => {
    const group = new Group();
    await group.bootstrap(["a"]);
    const { status } = await group.leader();
    const failed: string[] = [];
    const node = {
      status,
      get stats(): never {
        throw new Error("gone");
      },
    } as unknown as RaftReading;
    const registry = raftMetrics({
      clusterName: "orders",
      node,
      readFailed: (metric) => void failed.push(metric),
    });
    await registry.metrics();
    const text = await registry.metrics();
    assert(text.includes('raft_voters{cluster_name="orders"} 1'));
    assert(!text.includes("raft_applied_total{"));
    assert(!text.includes("raft_commit_seconds_count"));
    assert(text.includes('cluster_metrics_failed_reads_total{metric="raft_applied_total"} 2'));
    assertEquals(failed.filter((metric) => metric === "raft_applied_total").length, 1);
    await group.close();
  });
});
