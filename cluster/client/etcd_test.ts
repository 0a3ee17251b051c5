// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { Members } from "../coordination/external/_harness.ts";
import { etcd } from "../mod.ts";
import { eventually, needsEtcd, startEtcd } from "../coordination/etcd/client/_harness.ts";
import { plain, sees } from "./_harness.ts";
import { ClusterError, createClient } from "./mod.ts";

describe("a client on etcd", needsEtcd(), () => {
  it("follows the cluster, routes on while etcd is away, and heals", async () => {
    await using server = await startEtcd();
    const { endpoints } = server;
    const members = new Members({ endpoints });
    try {
      const options = { etcd: etcd({ endpoints }), clusterName: members.clusterName };
      await assertRejects(() => createClient({ ...options, timeoutMs: 50 }), ClusterError);
      const a = await members.join("a", { partitions: 8, hash: "md5" });
      await using client = await createClient(options);
      await eventually(() => client.refresh());
      await eventually(() => assertEquals(plain(client), plain(a)));
      await server.kill();
      await eventually(() => assert(client.problems.length > 0));
      const metrics = await (await client.fetch("x", "/metrics")).text();
      assert(/^clusterkit_etcd_operations_total\{op="txn"\} [1-9]/m.test(metrics), metrics);
      assert(/^clusterkit_etcd_operation_duration_seconds_count\{op="txn"\} [1-9]/m.test(metrics));
      await server.start();
      await a.updateSelf({ zone: "new" });
      await sees(client, ({ members }) => members[0]!.zone === "new");
      assertEquals(client.problems, []);
    } finally {
      await members.close();
    }
  });
});
