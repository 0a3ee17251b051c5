// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { Registry } from "prom-client";
import type { Status } from "../../../../dashboard/status.ts";
import { channel } from "../../../services/messaging.ts";
import { needs } from "../../../../tests/_needs.ts";
import type { Cluster } from "../../../cluster.ts";
import { settled } from "../../../http/_harness.ts";

const scrape = async (cluster: Cluster) =>
  await (await cluster.metricsRoutes().request("/metrics")).text();

async function assertShows(cluster: Cluster, ...lines: string[]): Promise<void> {
  const text = await scrape(cluster);
  for (const line of lines) {
    assert(text.includes(`\nclusterkit_${line}\n`), `no ${line} in ${text}`);
  }
}

describe("cluster.metricsRoutes()", () => {
  it("follows a crash and an eviction", async () => {
    const { a, coordination } = await settled(["a", "b", "c"], {
      partitions: 9,
      evictAfterMs: 12_000,
    });
    await assertShows(
      a,
      "nodes_total 3",
      'partitions_leader{node_id="c"} 3',
      'partitions_assigned{node_id="c"} 9',
      'health_status{status="healthy"} 1',
      "partitions_under_replicated 0",
      "ready 1",
    );
    coordination.crash("c");
    await coordination.advance(6_000);
    await assertShows(
      a,
      "healthy_nodes 2",
      "members_down 1",
      'health_status{status="degraded"} 1',
      'health_status{status="healthy"} 0',
      "partitions_under_replicated 9",
      'health_check_failures_total{node_id="c"} 1',
    );
    await coordination.advance(12_000);
    assert(!(await scrape(a)).includes('node_id="c"'));
    await assertShows(a, "members_down 0", "partitions_under_replicated 0");
  });

  it("counts no transfer to a lagging replica that is down", async () => {
    const { a, coordination } = await settled(["a", "b", "c"]);
    await a.store("s").set("key", 1);
    coordination.crash("c");
    await a.store("s").set("key", 2);
    await coordination.advance(6_000);
    assertEquals(a.partitions[a.partition("key")]!.adding?.name, "c");
    await assertShows(a, "partitions_moving 0");
  });

  it("counts only what a member without a majority can confirm, as the API does", async () => {
    const { a, coordination } = await settled(["a", "b", "c"]);
    coordination.split(["a"], ["b"], ["c"]);
    await coordination.advance(8_000);
    await assertShows(
      a,
      "healthy_nodes 1",
      "members_down 2",
      "partitions_without_leader 8",
      "partitions_under_replicated 8",
      'partitions_leader{node_id="a"} 0',
    );
    const get = async (path: string) => await (await a.api().request(path)).json();
    assertEquals((await get("/ready")).valid_partitions, 0);
    assertEquals((await get("/partitions/stats")).partitions_per_node, { a: 0, b: 0, c: 0 });
    const { members, partitions }: Status = await get("/status");
    assertEquals(members.map(({ state }) => state), ["up", "down", "down"]);
    assertEquals(partitions.filter(({ leader }) => leader !== undefined), []);
    coordination.split();
    await coordination.advance(8_000);
    await assertShows(a, "healthy_nodes 3", "partitions_without_leader 0");
  });

  it("counts what moved, what has no leader and what was lost", async () => {
    const hooks = { partitionAssigned() {} };
    const { a, b, coordination } = await settled(["a", "b"], { replicas: 1, hooks });
    await assertShows(
      a,
      "partition_migrations_total 4",
    );
    assert(
      /_rebalance_total ([12])\n[^]*_rebalance_duration_seconds_bucket\{le="60"\} \1\n/.test(
        await scrape(a),
      ),
    );
    coordination.split(["a"], ["b"]);
    await coordination.advance(8_000);
    await assertShows(a, "partitions_without_leader 4", 'health_status{status="critical"} 1');
    await assertShows(b, "has_majority 0", "ready 0");
    await a.remove("b", { force: true });
    await coordination.advance(8_000);
    await assertShows(a, "partitions_lost_total 4", "partitions_without_leader 0");
  });

  it("counts hooks, and publishes them to tracers", async () => {
    const traced: unknown[] = [];
    const trace = (message: unknown) => traced.push((message as { error?: Error }).error?.message);
    subscribe("ck.cluster.hook", trace);
    const partitionAssigned = () =>
      traced.length === 0 ? Promise.reject(new Error("full")) : undefined;
    const { a } = await settled(["a"], { partitions: 1, hooks: { partitionAssigned } });
    unsubscribe("ck.cluster.hook", trace);
    assertEquals(traced, ["full", undefined]);
    await assertShows(
      a,
      'hook_errors_total{hook="partitionAssigned"} 1',
      'hook_duration_seconds_count{hook="partitionAssigned"} 2',
    );
  });

  it("names stay text, paths make no labels, and JSON has true counts", async () => {
    const { a } = await settled(['x"} 1\\', "__proto__"]);
    const stats = await (await a.api().request("/partitions/stats")).json();
    assertEquals(Object.keys(stats.partitions_per_node), ["__proto__", 'x"} 1\\']);
    for (const path of ["/one", "/two"]) await a.api().request(path);
    await assertShows(
      a,
      'partitions_leader{node_id="x\\"} 1\\\\"} 4',
      'http_requests_total{route="other",code="404"} 2',
    );
    const json = await (await a.metricsRoutes().request("/metrics", {
      headers: { accept: "application/json" },
    })).json();
    assertEquals(
      [json.node_count, json.request_count, json.error_count, json.raft_state],
      [2, 3, 2, "Leader"],
    );
  });

  it(
    "are in the user's registry until the end, and all in the manual",
    needs("read"),
    async () => {
      const registry = new Registry();
      const { a } = await settled(["a"], { registry });
      channel(a, "news");
      const page = readFileSync(
        new URL("../../../../docs/reference/metrics.md", import.meta.url),
        "utf8",
      );
      const names = (text: string) => [...new Set(text.match(/clusterkit_\w+/g))].sort();
      assertEquals(names(page), names(registry.getMetricsAsArray().map(({ name }) => name).join()));
      await a.close();
      assertEquals(registry.getMetricsAsArray(), []);
    },
  );
});
