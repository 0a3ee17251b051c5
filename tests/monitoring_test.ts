// @ts-nocheck: test code
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import process from "node:process";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { assert, assertEquals } from "@std/assert";
import { Cluster, memory } from "../mod.ts";
import { queue } from "../cluster/services/messaging.ts";
import { objects, once } from "../cluster/services/objects/mod.ts";
import { needs } from "./_needs.ts";

const path = (name: string) => fileURLToPath(new URL(`../docs/${name}`, import.meta.url));
const text = (name: string) => readFileSync(path(name), "utf8");
const rules = "monitoring/cluster-alerts.yaml";

const skip = needs("read", "write", "run", "env", "sys").skip ||
  (!process.env.CI && spawnSync("promtool", ["--version"]).status !== 0 && "needs promtool");

/** Runs promtool on one more file; JSON is YAML. */
function promtool(args: string[], content: object) {
  const dir = mkdtempSync(`${tmpdir()}/promtool-`);
  writeFileSync(`${dir}/file.yaml`, JSON.stringify(content));
  const { status, stdout, stderr, error } = spawnSync("promtool", [...args, `${dir}/file.yaml`]);
  rmSync(dir, { recursive: true });
  assertEquals(status, 0, `${error ?? ""}${stdout}${stderr}`);
}

/** What a healthy cluster of two shows: the lines of `/metrics`. */
async function scraped() {
  const coordination = memory();
  await using a = await Cluster.join({
    name: "a",
    coordination,
    hooks: { partitionAssigned() {} },
  });
  await using b = await Cluster.join({ name: "b", coordination });
  const store = a.store("carts", { maxBytes: 1_000_000 });
  await store.set("key", 1);
  const jobs = [a, b].map((member) => once(member, "report", "* * * * *", () => {}));
  for (const member of [a, b]) objects(member, "cart", () => ({}));
  const mail = queue(a, "mail");
  mail.work(() => {});
  await mail.add(1);
  await coordination.advance(70_000);
  const { done } = await jobs[0]!.stats();
  assertEquals(done, 1);
  const text = async (member: Cluster) =>
    await (await member.metricsRoutes().request("/metrics")).text();
  // Only its leader reports a job.
  return await text(a) +
    (await text(b)).split("\n").filter((line) => line.includes("_job_")).join("\n");
}

/** The series that a healthy cluster has only with PostgreSQL, and with a served and a paused queue of BullMQ. */
const HEALTHY_EXTRAS = [
  ...["unsafe", "repairing", "loading"].map((state) => [`persist_${state}_partitions`, "0+0x20"]),
  ["persist_commit_duration_seconds_sum", "0+1x20"],
  ["persist_commit_duration_seconds_count", "0+100x20"],
  ...[0, 1].flatMap((workers) => [
    [`bullmq_jobs{queue="bull:${workers}",state="waiting"}`, "5+0x20"],
    [`bullmq_workers{queue="bull:${workers}"}`, `${workers}+0x20`],
    [`bullmq_paused{queue="bull:${workers}"}`, `${1 - workers}+0x20`],
  ]),
];

/** What is different at the two members when an alert is due, in promtool's notation. */
const faults: Record<string, [series: string, atA: string, atB?: string]> = {
  ClusterNoMajority: ["has_majority", "0+0x20"],
  ClusterMemberCutOff: ["has_majority", "0+0x20", "1+0x20"],
  ClusterPartitionsWithoutLeader: ["partitions_without_leader", "3+0x20"],
  ClusterPartitionLost: ["partitions_lost_total", "0+0x15 1+0x5"],
  ClusterUnderReplicated: ["partitions_under_replicated", "3+0x20"],
  ClusterMemberDown: ["members_down", "1+0x20"],
  ClusterMemberFlapping: ['health_check_failures_total{node_id="b"}', "0+1x20"],
  ClusterSplit: ["nodes_total", "1+0x20"],
  ClusterMovesStuck: ["partitions_moving", "2+0x20"],
  ClusterHookFailing: ['hook_errors_total{hook="partitionAssigned"}', "0+1x20"],
  ClusterStoreFailing: ['store_failures_total{store="carts",op="write",reason="full"}', "0+1x20"],
  ClusterStoreSlow: [
    'store_call_duration_seconds_bucket{le="+Inf",store="carts",op="write"}',
    "1+9x20",
  ],
  ClusterStoreNearlyFull: ['store_bytes{store="carts"}', "900000+0x20"],
  ClusterMemoryNearlyFull: ["data_pinned_bytes", "1e12+0x20"],
  ClusterClockSkew: ["clock_skew_seconds", "-8+0x20", "0+0x20"],
  ClusterJobFailing: ['job_runs_total{name="report",outcome="failed"}', "0+0x15 1+0x5"],
  ClusterJobMissed: ['job_runs_total{name="report",outcome="missed"}', "0+0x15 1+0x5"],
  ClusterJobOverdue: ['job_overdue_seconds{name="report"}', "0+60x20"],
  ClusterJobUndeclared: ['job_overdue_seconds{name="report"}', "0+0x10 stale"],
  ClusterLockWaitLong: ["lock_longest_wait_seconds", "0+60x20"],
  ClusterQueueTasksFailed: ['queue_tasks{queue="mail",state="failed"}', "0+0x20", "1+0x20"],
  ClusterQueueWithoutWorkers: ['queue_oldest_ready_age_seconds{queue="typo"}', "0+60x20"],
  ClusterBullmqWithoutWorkers: ['bullmq_jobs{queue="bull:typo",state="waiting"}', "3+0x20"],
  ClusterObjectCallsFailing: ['objects_failed_total{reason="timeout"}', "0+1x20"],
  ClusterObjectWritesRefused: ["objects_refused_writes_total", "0+1x20"],
  ClusterPersistenceIncomplete: ["persist_unsafe_partitions", "2+0x20"],
  ClusterPersistenceSlow: ["persist_commit_duration_seconds_sum", "0+30x20"],
};

/** The bounds that users' stored series and queries rely on. A histogram may have more. */
const RELEASED_BOUNDS = {
  store_call_duration_seconds:
    "0.0001 0.00025 0.0005 0.001 0.0025 0.005 0.01 0.025 0.1 0.25 1 5 30",
  lock_wait_duration_seconds: "0.001 0.005 0.025 0.1 0.5 1 5 30 60 300",
  queue_attempt_duration_seconds: "0.001 0.005 0.025 0.1 0.5 1 5 30 60 300",
  hook_duration_seconds: "0.001 0.01 0.05 0.1 0.5 1 5 10 60 300 600 3600",
  rebalance_duration_seconds: "0.001 0.01 0.05 0.1 0.5 1 5 10 60 300 600 3600",
};

describe("a cluster's histograms", () => {
  it("keep their released bounds, and have no bucket wider than a factor of 2.5", async () => {
    const buckets = (await scraped()).matchAll(/^clusterkit_(\w+)_bucket\{le="([\d.]+)"/gm);
    const byName = Map.groupBy(buckets, ([, name]) => name);
    const boundsOf = (name) => [...new Set(byName.get(name)?.map(([, , le]) => le))];
    for (const [name, released] of Object.entries(RELEASED_BOUNDS)) {
      assertEquals(released.split(" ").filter((le) => !boundsOf(name).includes(le)), [], name);
    }
    for (const name of byName.keys()) {
      assertEquals(boundsOf(name).filter((le, i, all) => le > 2.5 * all[i - 1]), [], name);
    }
  });
});

describe("a scrape", { skip }, () => {
  it("is parsed by promtool, with any characters in a label", async () => {
    await using member = await Cluster.join({ name: "a", coordination: memory() });
    await member.store('"東\\京"').set("key", 1);
    const input = await (await member.metricsRoutes().request("/metrics")).text();
    assert(input.includes('store="\\"東\\\\京\\""'), input);
    const { stderr } = spawnSync("promtool", ["check", "metrics"], { input });
    // The linter runs only after a successful parse. This gauge keeps its name from ClusterKit.
    assertEquals(
      `${stderr}`,
      'clusterkit_nodes_total non-counter metrics should not have "_total" suffix\n',
    );
  });
});

describe("alert rules and dashboards", { skip }, () => {
  it("are what promtool takes", () => {
    const queries = ["cluster", "node"]
      .flatMap((name) => JSON.parse(text(`monitoring/${name}-dashboard.json`)).panels)
      .map(({ targets }, i) => ({
        record: `panel${i}`,
        expr: targets[0].expr.replaceAll("$__rate_interval", "1m"),
      }));
    const groups = [{ name: "panels", rules: queries }];
    promtool(["check", "rules", path("monitoring/node-alerts.yaml"), path(rules)], { groups });
  });

  it("use only metrics that there are", async () => {
    const known = await scraped() + text("reference/node-metrics.md");
    const used = [rules, "monitoring/cluster-dashboard.json", "monitoring/node-dashboard.json"]
      .flatMap((file) => text(file).match(/\bcluster(kit)?_[a-z_]+/g)!);
    for (const name of used) {
      assert(new RegExp(`${name.replace(/_(bucket|sum|count)$/, "")}\\b`).test(known), name);
    }
  });

  it("take quantiles from the buckets that all members have, during an upgrade and after it", () => {
    const queries = JSON.parse(text("monitoring/cluster-dashboard.json")).panels
      .map(({ targets }) => targets[0].expr.replaceAll("$__rate_interval", "5m"))
      .filter((expr) =>
        Object.keys(RELEASED_BOUNDS).some((name) => expr.includes(`${name}_bucket`))
      );
    assertEquals(queries.length, 4);
    // Of 200 calls, 4 take 7.8 s.
    const old = { 5: 196, 30: 200, "+Inf": 200 };
    const current = { ...old, 10: 200, 20: 200 };
    const tests = queries.flatMap((expr) =>
      [[[old, current], 17_500], [[current, current], 7_500]].map(([members, value]) => ({
        interval: "1m",
        input_series: members.flatMap((buckets, i) =>
          Object.entries(buckets).map(([le, count]) => ({
            series: `${expr.match(/\w+_bucket/)}{job="$job",instance="${i}",le="${le}"}`,
            values: `0+${count}x10`,
          }))
        ),
        promql_expr_test: [{
          expr: `round(1000 * ${expr})`,
          eval_time: "10m",
          exp_samples: [{ labels: "{}", value }],
        }],
      }))
    );
    promtool(["test", "rules"], { tests });
  });

  it("have an entry in the runbook", () => {
    const entries = text("operating/runbook.md").match(/(?<=^### )\w+$/gm)!;
    assertEquals([...entries], [...text(rules).match(/(?<=alert: )\w+/g)!]);
  });

  it("report a loss that a member counted before its first scrape, for 15 minutes", () => {
    const series = 'clusterkit_partitions_lost_total{job="app",instance="a"}';
    const expr = 'count(ALERTS{alertname="ClusterPartitionLost"})';
    const tests = [{
      interval: "1m",
      input_series: [{ series, values: "_x5 3+0x30" }],
      promql_expr_test: [
        { expr, eval_time: "10m", exp_samples: [{ labels: "{}", value: 1 }] },
        { expr, eval_time: "25m", exp_samples: [] },
      ],
    }];
    promtool(["test", "rules"], { rule_files: [path(rules)], tests });
  });

  it("name lists and sets as such", () => {
    const labels = { store: "x", collection: "sets", instance: "a" };
    const tests = [{
      interval: "1m",
      input_series: [["bytes", 90], ["limit_bytes", 100]].map(([name, value]) => ({
        series: `clusterkit_store_${name}{store="x",collection="sets",instance="a"}`,
        values: `${value}+0x10`,
      })),
      alert_rule_test: [{
        alertname: "ClusterStoreNearlyFull",
        eval_time: "10m",
        exp_alerts: [{
          exp_labels: { ...labels, severity: "warning" },
          exp_annotations: {
            summary: "90% of the maxBytes of the sets x is in use on a.",
            description: text(rules).match(/At the limit, writes that add.*/)[0],
          },
        }],
      }],
    }];
    promtool(["test", "rules"], { rule_files: [path(rules)], tests });
  });

  it("are silent for a healthy cluster, and each fault fires its own alert", async () => {
    assertEquals(text(rules).match(/(?<=alert: )\w+/g)!.slice(), Object.keys(faults));
    const healthy = [...(await scraped()).matchAll(/^clusterkit_(\S+) (\S+)$/gm)]
      .map(([, series, value]) => [series!, `${value}+0x20`] as const);
    const tests = [undefined, ...Object.keys(faults)].map((alert) => ({
      interval: "1m",
      input_series: ["a", "b"].flatMap((member, i) => {
        const shown = new Map<string, string>([...healthy, ...HEALTHY_EXTRAS]);
        // A backlog is no fault while any member works on it.
        shown.set('queue_oldest_ready_age_seconds{queue="mail"}', "0+60x20");
        if (member === "b") shown.set('queue_workers{queue="mail"}', "0+0x20");
        if (alert) shown.set(faults[alert]![0], faults[alert]![1 + i] ?? faults[alert]![1]);
        if (shown.get("has_majority") === "0+0x20") {
          // A member without a majority counts all others as down.
          shown.set("members_down", "1+0x20");
          shown.set("partitions_under_replicated", "64+0x20");
        }
        return [...shown].map(([series, values]) => {
          const [name, labels = "}"] = series.split("{");
          return { series: `clusterkit_${name}{job="shop",instance="${member}",${labels}`, values };
        });
      }),
      promql_expr_test: [{
        expr: 'group by (alertname) (ALERTS{alertstate="firing"})',
        eval_time: "20m",
        exp_samples: alert ? [{ labels: `{alertname="${alert}"}`, value: 1 }] : [],
      }],
    }));
    promtool(["test", "rules"], { rule_files: [path(rules)], tests });
  });
});
